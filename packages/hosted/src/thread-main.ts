/** The main module of a thread that runs members. It calls the methods that the program asks for. */
import { parentPort, workerData } from "node:worker_threads";
import { errorText } from "@quorate/base";
import { InputError } from "@quorate/client";
import { extendAddressAttempts } from "@quorate/platform/tcp";
import { servePasswords } from "@quorate/server";
import { InitHost } from "./embed/init-host.ts";
import { MemberHost } from "./embed/member-host.ts";
import type { ThreadData, ThreadMessage, ThreadRequest } from "./messages.ts";
import { ClusterHost } from "./test-cluster/cluster-host.ts";

/** While the program is blocked, further lines of the log are dropped. */
const unreadMax = 10_000;

function serve({ host: kind, source, unread }: ThreadData): void {
  extendAddressAttempts();
  const post = (message: ThreadMessage): void => parentPort?.postMessage(message);
  const emit = (event: unknown): void => {
    if (Atomics.load(unread, 0) >= unreadMax) return;
    Atomics.add(unread, 0, 1);
    post({ kind: "event", event });
  };
  const host = kind === "cluster" ? new ClusterHost() : kind === "init" ? new InitHost() : new MemberHost(source, emit);
  const methods = host as unknown as Record<string, (...args: readonly unknown[]) => unknown>;
  parentPort?.on("message", ({ id, method, args }: ThreadRequest) => {
    new Promise((resolve) => resolve(methods[method]?.(...args))).then(
      (value) => post({ kind: "result", id, value }),
      (error: unknown) => post({ kind: "error", id, isInput: error instanceof InputError, message: errorText(error) }),
    );
  });
}

if (typeof workerData === "object") serve(workerData as ThreadData);
else servePasswords().catch(() => process.exit(1));
