import { decodeHealthCheckResponse, encodeHealthCheckRequest, HealthMethods, MaintenanceMethods } from "@quorate/api";
import { expect, test } from "vitest";
import { ServedMember, type TestStream } from "../../testing/served-member.ts";

const statuses = ({ answers }: TestStream): number[] =>
  answers.map((answer) => decodeHealthCheckResponse(answer).status);

test("a malformed message ends only the health watch on which it came", async () => {
  const served = await ServedMember.start(["--feature-gates=StopGRPCServiceOnDefrag=true"]);
  const broken = served.stream(HealthMethods.watch);
  const sound = served.stream(HealthMethods.watch);
  for (const stream of [broken, sound]) stream.send(encodeHealthCheckRequest({ service: "" }));
  sound.halfClose();
  broken.send(Uint8Array.of(0x0a, 0x7f, 1));
  broken.halfClose();
  expect(broken.failure).toMatch(/^grpc: failed to unmarshal the received message: /);
  await served.call(MaintenanceMethods.defragment, new Uint8Array(0));
  // Serving before, not serving during, and serving after the defragmentation.
  expect(statuses(sound)).toEqual([1, 2, 1]);
  expect(statuses(broken)).toEqual([]);
});
