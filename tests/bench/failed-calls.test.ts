import { KVMethods, Status } from "@quorate/api";
import { GrpcServer } from "@quorate/grpc";
import { expect, onTestFinished, test } from "vitest";
import { freePorts, waitFor } from "../support/index.ts";
import { FailedCalls } from "./failed-calls.ts";

test("the failover benchmark counts each refused call, also one that a client would repeat", async () => {
  const seen = { puts: { sent: 0, failed: 0 }, gets: { sent: 0, failed: 0 } };
  const toRefuse = { puts: 0, gets: 0 };
  const server = new GrpcServer();
  onTestFinished(() => server.close({ graceMs: 0 }));
  for (const kind of ["puts", "gets"] as const) {
    server.unary(kind === "puts" ? KVMethods.put : KVMethods.range, (call) => {
      seen[kind].sent += 1;
      if (seen[kind].failed === toRefuse[kind]) return call.respond(new Uint8Array(0));
      seen[kind].failed += 1;
      call.fail(Status.unavailable, "etcdserver: no leader");
    });
  }
  const [port] = await freePorts(1);
  await server.listen({ host: "127.0.0.1", port });

  const calls = new FailedCalls();
  await calls.during([`http://127.0.0.1:${port}`], () => {
    Object.assign(toRefuse, { puts: 3, gets: 5 });
    return waitFor("the refusals", () => seen.puts.failed + seen.gets.failed === 8);
  });
  expect(calls.puts).toEqual({ sent: seen.puts.sent, failed: 3 });
  expect(calls.gets).toEqual({ sent: seen.gets.sent, failed: 5 });
});
