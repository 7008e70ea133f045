import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { putPath, setUpGateway } from "../testing/gateway-rig.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");

test("a call whose response waits for its client does not keep the memory of its handler", async () => {
  const { call } = await setUpGateway().open(putPath, "{}");
  const listen = (parts: Uint8Array[]): WeakRef<object> => {
    call.onCancel(() => parts.pop());
    return new WeakRef(parts);
  };
  const parts = listen([new Uint8Array(1)]);
  call.respond(new Uint8Array(0));
  await new Promise(setImmediate);
  collectGarbage();
  expect([parts.deref(), call.cancelled]).toEqual([undefined, false]);
});
