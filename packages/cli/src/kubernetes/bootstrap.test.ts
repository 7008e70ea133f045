/** The record changes after the job's first look at it. The machine is a real one. */
import { findCluster } from "@quorate/machine";
import { afterEach, expect, test } from "vitest";
import { freePort, Scope, ServerCluster } from "../../../../tests/support/index.ts";
import { accessOptions, contextOf } from "../lifecycle/context.ts";
import { initOptions, runInit } from "../lifecycle/init.ts";
import { defaultOptions, parseOptions } from "../pflag.ts";
import { FakeIo } from "../testing/fake-io.ts";
import { bootstrapOnce } from "./bootstrap.ts";
import { requestText } from "./decisions.ts";

const scope = new Scope();
afterEach(() => scope.close());
const patient = { timeout: 120_000 };
const request = { replaces: "", source: "" };

async function newJob(meanwhile) {
  const [member] = (await ServerCluster.create(scope, { program: "quorate", members: 1 })).members;
  const line = [`--peers=${member.peerUrl}`, "--insecure"];
  member.flags = ["start", ...line, ...member.flags.filter((flag) => !flag.startsWith("--initial-cluster"))];
  member.start();
  const io = new FakeIo();
  const options = defaultOptions([...accessOptions, ...initOptions, ["source", "string", "", ""]]);
  parseOptions([...line, "--source=", "--timeout=60s"], options);
  const c = await contextOf(io, options);
  const stored = { data: undefined };
  const api = {
    async get() {
      const { data } = stored;
      stored.data ??= await meanwhile(c);
      return { data };
    },
    replace: async (_, { data }) => Object.assign(stored, { data }),
  };
  return { c, stored, run: () => bootstrapOnce({ name: "q", marks: {}, io, api }, c, request) };
}

test("chart: a job that is withdrawn during its init bootstraps nothing, and a later one can", patient, async () => {
  const { c, stored, run } = await newJob(() => ({ wanted: requestText({ ...request, source: "s3://b" }) }));
  await expect(run()).rejects.toThrow("a later upgrade has changed the values");
  expect(await findCluster(c.ports, 60_000)).toBeUndefined();
  stored.data = { wanted: requestText(request) };
  await run();
  expect(stored.data.clusterId).toBe((await findCluster(c.ports, 60_000)).toString(16));
});

test("chart: a job names the value for smaller clusters while it waits for a pod", async () => {
  const io = new FakeIo();
  const options = defaultOptions([...accessOptions, ...initOptions]);
  parseOptions([`--peers=127.0.0.1:${await freePort()}`, "--insecure", "--timeout=100ms"], options);
  const waiting = bootstrapOnce({ name: "q", marks: {}, io }, await contextOf(io, options), request);
  expect(io.output.toString()).toMatch(/Each member needs a worker.*--set spread.nodes=ScheduleAnyway/);
  await expect(waiting).rejects.toThrow("no answer");
});

test("chart: a job that loses against another one keeps the source of the winner", patient, async () => {
  const { stored, run } = await newJob(async (c) => ({ clusterId: (await runInit(c)).clusterId, source: "s3://b" }));
  await run();
  expect(stored.data.source).toBe("s3://b");
});
