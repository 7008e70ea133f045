/** Runs both doctors, and follows their steps as an operator would. */
import { dirname } from "node:path";
import { connect, type Etcd } from "@quorate/client";
import { afterAll, beforeAll, expect } from "vitest";
import { clientOfTest, scopeOfTest } from "../library/support.ts";
import {
  type ClusterOptions,
  ownBinary,
  runProgram,
  Scope,
  ServerCluster,
  type ServerMember,
  serverCommand,
  waitFor,
} from "../support/index.ts";

export interface Step {
  readonly text: string;
  readonly command?: string;
  readonly on?: string;
  readonly onlyIf?: string;
}

export interface Finding {
  readonly code: string;
  readonly subject: string;
  readonly title: string;
  readonly evidence: readonly string[];
  readonly steps: readonly Step[];
}

export interface Report {
  readonly findings: readonly Finding[];
  readonly unchecked: readonly string[];
  readonly recovery?: Pick<Finding, "evidence" | "steps">;
  /** `code subject` of each finding. */
  readonly names: readonly string[];
  find(code: string): Finding;
}

/** Quorate and one etcd. DOCTOR_ETCD=etcd-3.4 takes another version. */
export const kinds: readonly string[] = ["quorate", process.env["DOCTOR_ETCD"] ?? "etcd-3.6"].filter(
  (program) => serverCommand(program) !== undefined,
);

async function reportOf(program: "quoratectl" | "quorateutl", args: readonly string[]): Promise<Report> {
  const { code, stdout, stderr } = await runProgram(ownBinary(program), ["doctor", "-w", "json", ...args], {
    timeoutMs: 60_000,
  });
  expect(stderr).toBe("");
  const report = JSON.parse(stdout) as Report;
  expect(code).toBe(report.findings.length === 0 ? 0 : 1);
  const find = (wanted: string): Finding =>
    report.findings.find((finding) => finding.code === wanted) ?? expect.fail(`no ${wanted} in ${stdout}`);
  return { ...report, names: report.findings.map((finding) => `${finding.code} ${finding.subject}`.trim()), find };
}

export const doctor = (endpoints: readonly string[], ...flags: string[]): Promise<Report> =>
  reportOf("quoratectl", [`--endpoints=${endpoints.join()}`, ...flags]);
export const doctorOfDirectories = (...args: string[]): Promise<Report> => reportOf("quorateutl", args);

export async function expectHealthy(endpoints: readonly string[], ...flags: string[]): Promise<void> {
  expect(await doctor(endpoints, ...flags)).toMatchObject({ findings: [], unchecked: [] });
}

export type Trio = [ServerMember, ServerMember, ServerMember];

export interface Started {
  readonly cluster: ServerCluster;
  readonly trio: Trio;
  readonly etcd: Etcd;
}

/** On a busy machine, doctor would rightly find the disk of a member slow. */
export const noSyncs = "--unsafe-no-fsync";

/** The members fsync only with `syncs`. */
export async function startCluster(
  { syncs = false, ...options }: ClusterOptions & { readonly syncs?: boolean },
  scope: Scope = scopeOfTest(),
): Promise<Started> {
  const flags = [...(options.flags ?? []), ...(syncs ? [] : [noSyncs])];
  const cluster = await ServerCluster.start(scope, { ...options, flags });
  // After a second check, the member that was ready first has also applied what the last one has published.
  await cluster.ready();
  const etcd = connect({ endpoints: cluster.endpoints, timeoutMs: 20_000 });
  scope.defer(() => etcd.close());
  return { cluster, trio: cluster.members as Trio, etcd };
}

/** Starts something once for the tests of a `describe`, and returns a function that gives it to them. */
export function shared<Value>(start: (scope: Scope) => Promise<Value>): () => Value {
  const scope = new Scope();
  let value: Value;
  beforeAll(async () => void (value = await start(scope)));
  afterAll(() => scope.close());
  return () => value;
}

/** Returns a metric of a member. */
export async function metricOf({ clientUrl }: ServerMember, name: RegExp): Promise<number | undefined> {
  const lines = (await (await fetch(`${clientUrl}/metrics`)).text()).split("\n");
  const line = lines.find((text) => name.test(text));
  return line === undefined ? undefined : Number(line.split(" ").at(-1));
}

/** Writes up to 100 times a second, until the test ends. */
export function keepWriting(endpoints: readonly string[]): void {
  const keys = clientOfTest({ endpoints }).keyspace("");
  let running = 0;
  const write = (): void => {
    if (running === 8) return;
    const end = (): void => void (running -= 1);
    keys.put(`k${running++}`, "v").then(end, end);
  };
  const timer = setInterval(write, 10);
  scopeOfTest().defer(() => clearInterval(timer));
}

/** After this, the member has the key `last` in its log, and has stored that it is committed. */
export async function writeLastTo({ clientUrl }: ServerMember): Promise<void> {
  const keys = clientOfTest({ endpoints: [clientUrl], followMembers: false }).keyspace("");
  await waitFor("a write", () => keys.put("last", "acknowledged"));
  // etcd stores a commit index only together with the next entry.
  await waitFor("the next write", () => keys.put("next", ""));
}

/** Does what a step says, in words or as a command. */
async function take(
  { text, command, on }: Step,
  cluster: ServerCluster,
  cwd: string,
  printed: string,
): Promise<string> {
  const member = cluster.members.find(({ name }) => name === on);
  const startWith = async (...flags: string[]): Promise<string> => {
    const usual = member?.flags ?? [];
    if (member === undefined) throw new Error(`the step names no member: ${text}`);
    member.flags = [...usual, ...flags];
    member.start();
    member.flags = usual;
    await member.ready();
    return "";
  };
  if (command?.startsWith("systemctl") === true) {
    await member?.kill();
    return command.includes("restart") ? await startWith() : "";
  }
  if (command === undefined) {
    const flags = /^Start it (?:once )?with (--[a-z-]+(?: --[a-z-]+)?)/.exec(text)?.[1];
    if (flags !== undefined) return await startWith(...flags.split(" "));
    if (text.startsWith("Run its printed command")) {
      const own = printed.split("\n").find((line) => line.endsWith(`--name ${on}`));
      await take({ text, command: `${own} --data-dir ${member?.dataDir}` }, cluster, cwd, printed);
    } else if (text === "Start it as usual.") {
      await member?.start().waitForOutput(/serving peer traffic/);
    } else if (text === "Start the machines.") {
      cluster.startAll();
    } else if (text === "Start the members as usual.") {
      cluster.startAll();
      await cluster.ready();
    }
    if (!text.includes("settings that this has printed")) return "";
    return await startWith(
      `--initial-cluster=${/ETCD_INITIAL_CLUSTER="(.*)"/.exec(printed)?.[1]}`,
      "--initial-cluster-state=existing",
    );
  }
  if (command.startsWith("journalctl")) return "";
  const env = { PATH: `${dirname(ownBinary("quoratectl"))}:${process.env["PATH"]}`, DATA_DIR: member?.dataDir ?? "" };
  // A change of members is refused for five seconds after a member has connected.
  const run = async (): Promise<{ stdout: string }> => {
    const { code, stdout, stderr } = await runProgram("sh", ["-c", command], { cwd, env, input: "yes\n" });
    if (code !== 0) throw new Error(stderr + stdout);
    return { stdout };
  };
  return (await waitFor(command, run, { intervalMs: 1000 })).stdout;
}

/** @param condition takes also the steps for this case. */
export async function follow(
  { steps }: Pick<Finding, "steps">,
  cluster: ServerCluster,
  condition?: string,
): Promise<void> {
  const cwd = scopeOfTest().dir("operator");
  let printed = "";
  for (const step of steps) {
    expect(step.command ?? "").not.toMatch(/\brm\b/);
    if (step.onlyIf === undefined || step.onlyIf === condition)
      printed = (await take(step, cluster, cwd, printed)) || printed;
  }
}
