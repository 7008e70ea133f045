/** Runs both doctors, and follows their steps as an operator would. */
import { dirname } from "node:path";
import { connect, type Etcd } from "@quorate/client";
import { expect, onTestFinished } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import {
  type ClusterOptions,
  ownBinary,
  pause,
  runProgram,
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

export async function startCluster(
  options: ClusterOptions,
): Promise<{ cluster: ServerCluster; trio: Trio; etcd: Etcd }> {
  const cluster = await ServerCluster.start(scopeOfTest(), options);
  const etcd = connect({ endpoints: cluster.endpoints, timeoutMs: 20_000 });
  onTestFinished(() => etcd.close());
  return { cluster, trio: cluster.members as Trio, etcd };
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
    const flag = /^Start it (?:once )?with (--rejoin|--force-new-cluster)/.exec(text)?.[1];
    if (flag !== undefined) return await startWith(flag);
    if (!text.includes("settings that this has printed")) return "";
    return await startWith(
      `--initial-cluster=${/ETCD_INITIAL_CLUSTER="(.*)"/.exec(printed)?.[1]}`,
      "--initial-cluster-state=existing",
    );
  }
  if (command.startsWith("journalctl")) return "";
  const env = { PATH: `${dirname(ownBinary("quoratectl"))}:${process.env["PATH"]}`, DATA_DIR: member?.dataDir ?? "" };
  // A change of members is refused for five seconds after a member has connected.
  return await waitFor(command, async () => {
    const { code, stdout, stderr } = await runProgram("sh", ["-c", command], { cwd, env });
    if (code === 0) return { stdout };
    await pause(500);
    throw new Error(stderr + stdout);
  }).then(({ stdout }) => stdout);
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
    if (step.onlyIf === undefined || step.onlyIf === condition) printed = await take(step, cluster, cwd, printed);
  }
}
