import {
  AgentClock,
  newMetrics,
  openTarget,
  runAgent,
  type RevisionSpan,
  spansOf,
  type BackupTarget,
} from "@quorate/backup";
import type { Client } from "@quorate/client";
import { expect } from "vitest";
import { ownBinary, type Program, runProgram, type Scope, type ServerMember, waitFor } from "../support/index.ts";

type Variables = Record<string, string>;

export const patient = { timeoutMs: 90_000 } as const;

/** A user's shell with the variables for one cluster, and one target. */
export class Operator {
  readonly target: string;
  readonly env: Variables;
  readonly #scope: Scope;
  readonly #agents: Program[] = [];

  constructor(scope: Scope, endpoints: readonly string[], target = scope.dir("target"), env: Variables = {}) {
    this.#scope = scope;
    this.target = target;
    this.env = {
      ETCDCTL_ENDPOINTS: endpoints.join(),
      ETCDCTL_COMMAND_TIMEOUT: "20s",
      TMPDIR: scope.dir("tmp"),
      ...env,
    };
  }

  startAgent(...flags: string[]): Program {
    const args = ["backup", "run", this.target, ...flags];
    const agent = this.#scope.spawn({ name: "agent", command: ownBinary("quoratectl"), args, env: this.env });
    this.#agents.push(agent);
    return agent;
  }

  /** Runs quoratectl with the words of a line, in which TARGET is the target. Returns all its output. */
  async ctl(line: string, exitCode = 0): Promise<string> {
    const args = line.split(" ").map((word) => (word === "TARGET" ? this.target : word));
    const { code, stdout, stderr } = await runProgram(ownBinary("quoratectl"), args, { env: this.env, ...patient });
    expect(code, `${line}\n${stdout}${stderr}`).toBe(exitCode);
    return stdout + stderr;
  }

  logs(): string {
    return this.#agents.map((agent) => `\n\n${agent.tail()}`).join("");
  }

  /** Returns the spans of each timeline. */
  async spans(): Promise<RevisionSpan[][]> {
    const timelines = await (await openTarget(this.target, this.env)).timelines();
    return timelines.map(({ segments }) => spansOf(segments));
  }

  /** Waits until a timeline can restore a revision, or the current one of a client. Returns that revision. */
  async shipped(upTo: Client | number, timeline = 1): Promise<number> {
    const revision = typeof upTo === "number" ? upTo : await revisionOf(upTo);
    const hasIt = ({ state, last }: RevisionSpan): boolean => state === "restorable" && last >= revision;
    await waitFor(`revision ${revision}`, async () => (await this.spans())[timeline - 1]?.some(hasIt), patient).catch(
      (error: unknown) => expect.unreachable(String(error) + this.logs()),
    );
    return revision;
  }
}

export const revisionOf = (client: Client): Promise<number> =>
  waitFor("a revision", async () => (await client.range({ key: Buffer.from("-") })).header?.revision, patient);

/** Returns the revision of the write. */
export async function put(client: Client, key: string, value: string | Buffer = "v", lease = 0n): Promise<number> {
  return (await client.put({ key: Buffer.from(key), value: Buffer.from(value), lease })).header?.revision ?? 0;
}

/** Returns when the client reaches the member again. */
export async function restart(member: ServerMember, client: Client, meanwhile?: () => void): Promise<void> {
  await member.stop();
  meanwhile?.();
  member.start();
  await member.ready(patient.timeoutMs);
  await revisionOf(client);
}

/** Runs an agent in this process, with shorter times than its flags allow. The test can change `wall` at any time. */
export async function runAgentHere(
  scope: Scope,
  client: Client,
  folder: string | BackupTarget,
  settings = {},
  wall = { aheadMs: 0 },
) {
  const target = typeof folder === "string" ? await openTarget(folder, {}) : folder;
  const ended = new AbortController();
  const metrics = newMetrics();
  const lines: string[] = [];
  const logger = { log: (...line: unknown[]) => void lines.push(JSON.stringify(line)) };
  const clock = new AgentClock({ nowMs: () => performance.now(), wallMs: () => Date.now() + wall.aheadMs }, logger);
  const times = { intervalMs: 50, stallMs: 30_000, snapshotIntervalMs: 3_600_000, ...settings };
  const running = runAgent({
    client,
    target,
    metrics,
    logger,
    clock,
    signal: ended.signal,
    onProgress: () => undefined,
    ...times,
  });
  const stop = (): Promise<void> => {
    ended.abort();
    return running;
  };
  scope.defer(stop);
  return { target, metrics, lines, stop };
}
