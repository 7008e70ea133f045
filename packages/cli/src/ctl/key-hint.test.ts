import { Status } from "@quorate/api";
import { closedReason, dialingText } from "@quorate/base";
import { failed, fakeConnect } from "@quorate/client/testing";
import { expect, test } from "vitest";
import { FakeIo } from "../testing/fake-io.ts";
import { KeyHint } from "./key-hint.ts";
import { runCtl } from "./main.ts";

const dialing = (reason) => ({ ...failed(Status.unavailable, dialingText(reason)), unsent: true });
const rejected = dialing(closedReason);
const hintsIn = (text) => text.match(/^If the members have a cluster key, add --cluster-key/gm)?.length ?? 0;

test.each(["get k", "member status", "member plan --remove m1", "top", "endpoint status", "endpoint health", "defrag"])(
  "quoratectl %s gives one hint at the cluster key if the endpoint closes its connections",
  async (args) => {
    const io = new FakeIo({ connect: fakeConnect({ unary: () => rejected }) });
    expect(await runCtl(args.split(" "), io)).not.toBe(0);
    expect(hintsIn(io.errors), io.errors).toBe(1);
    // defrag keeps trying after its timeout, so its hint comes before the error.
    expect(io.errors.endsWith("QUORATE_CLUSTER_KEY.\n")).toBe(args !== "defrag");
    expect(io.errors).not.toContain("Start a member");
  },
);

/** Ends one stream in each second. */
function afterStreams(ends) {
  const io = { errors: "", ms: 0, nowMs: () => io.ms, err: (text) => (io.errors += text) };
  io.connect = () => ({ stream: (_path, _metadata, listener) => listener });
  const hint = new KeyHint(io);
  const transport = hint.observedConnect(5000)();
  for (const end of ends) {
    const stream = transport.stream("/", [], { message: () => undefined, ended: () => undefined });
    if (end === "message") stream.message();
    else stream.ended(end);
    io.ms += 1000;
  }
  return hintsIn(io.errors) > 0 ? `printed ${hintsIn(io.errors)}` : hint.take() === undefined ? "absent" : "due";
}

test.each([
  ["a closed connection", "due", [rejected]],
  ["an unknown CA", "due", [dialing("self-signed certificate in certificate chain")]],
  ["a reset and then silence", "due", [dialing("read ECONNRESET"), failed(Status.deadlineExceeded, "late")]],
  ["endless retries", "printed 1", Array(20).fill(rejected)],
  ["a closed port", "absent", [dialing("connection refused")]],
  ["the loss of an established connection", "absent", [failed(Status.unavailable, closedReason)]],
  ["a refusal by another endpoint", "absent", [rejected, failed(Status.permissionDenied, "no")]],
  ["an earlier answer", "absent", ["message", ...Array(20).fill(rejected)]],
])("after %s, the hint at the cluster key is %s", (_, state, ends) => {
  expect(afterStreams(ends)).toBe(state);
});
