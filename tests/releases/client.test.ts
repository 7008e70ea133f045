/** Programs that were written for earlier releases of the libraries keep working. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { freePort, Scope, ServerCluster } from "../support/index.ts";
import { runBootstrap, run as runFourth } from "./client-52c47564.ts";
import { runEmbedded, runTestCluster, run as runThird } from "./client-7aa57b88.ts";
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
  ["7aa57b88", runThird],
  ["52c47564", runFourth],
])("a program for the client of %s works with today's client", async (_release, run) => {
  await expect(run(address)).resolves.toBeUndefined();
});

test("a program for quorate/testing of 7aa57b88 works with today's test cluster", async () => {
  await expect(runTestCluster()).resolves.toBeUndefined();
});

test("a program for quorate/embed of 7aa57b88 works with today's embedded member", async () => {
  await expect(runEmbedded(scope.dir("embedded"), `http://127.0.0.1:${await freePort()}`)).resolves.toBeUndefined();
});

test("a program for quorate/embed of 52c47564 bootstraps today's embedded member", async () => {
  await expect(runBootstrap(scope.dir("bootstrap"), `127.0.0.1:${await freePort()}`)).resolves.toBeUndefined();
});
