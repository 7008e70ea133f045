/** Programs that were written for earlier releases of the client keep working. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { Scope, ServerCluster } from "../support/index.ts";
import { run as runSecond } from "./client-b358a180.ts";
import { run as runFirst } from "./client-f625f28.ts";

const scope = new Scope();
afterAll(() => scope.close());

let address: string;
beforeAll(async () => {
  [address = ""] = (await ServerCluster.start(scope, { program: "quorate", members: 1 })).endpoints;
});

test.each([
  ["f625f28", runFirst],
  ["b358a180", runSecond],
])("a program for the client of %s works with today's client", async (_release, run) => {
  await expect(run(address)).resolves.toBeUndefined();
});
