/** Warns when the cluster can lose nothing more, and when its voters are badly laid out. Each change is logged once. */
import { type ClusterStatusResponse, layoutWarnings, type MemberHealth, toleranceOf } from "@quorate/api";
import { hexId, type Logger } from "@quorate/base";

/** How long the log ignores voters that are still starting. Members that start together need this time to meet. */
const startGraceMs = 30_000;

/** A finding that counts when it has lasted for two rounds. An election or a long pause changes it for one round. */
class Steady {
  #logged = "";
  #seen = "";
  #rounds = 0;

  /** Tells whether `finding` has now replaced another one. The first one is the empty text. */
  changesTo(finding: string): boolean {
    this.#rounds = finding === this.#seen ? this.#rounds + 1 : 1;
    this.#seen = finding;
    if (this.#rounds < 2 || finding === this.#logged) return false;
    this.#logged = finding;
    return true;
  }
}

const messages = {
  quorum: "the cluster has no quorum",
  writes: "writes stand still, because too few voters store them",
  members: "the cluster can lose no more members; the next failure of a voter can stop it",
  zones: "the cluster can lose no more zones; the next failure of a zone can stop it",
  "": "the cluster has recovered",
} as const;

/** Returns what the cluster has lost through failures. A layout that never had a tolerance has its own warning. */
function lossOf({ hasQuorum, writeStall, canLose, members }: ClusterStatusResponse): keyof typeof messages {
  if (!hasQuorum) return "quorum";
  if (writeStall) return "writes";
  const voters = members.filter(({ role }) => role === "voter");
  const best = toleranceOf([voters.map(({ zone }) => ({ zone, isHealthy: true }))]);
  if (canLose?.members === 0 && best.members > 0) return "members";
  return canLose?.zones === 0 && best.zones > 0 ? "zones" : "";
}

const isStarting = ({ state, lastContactMs }: MemberHealth): boolean =>
  state === "catching-up" || (state !== "fenced" && lastContactMs < 0);

export class ToleranceLog {
  readonly #logger: Logger;
  readonly #startedMs: number;
  readonly #loss = new Steady();
  readonly #layouts = new Map<string, Steady>();
  /** All voters were healthy at some time, so the start is over. */
  #wasComplete = false;

  constructor(logger: Logger, startedMs: number) {
    this.#logger = logger;
    this.#startedMs = startedMs;
  }

  onStatus(status: ClusterStatusResponse, nowMs: number): void {
    const ill = status.members.filter(({ role, state }) => role === "voter" && state !== "healthy");
    if (status.hasQuorum && ill.length === 0) this.#wasComplete = true;
    const isStart = !this.#wasComplete && nowMs - this.#startedMs < startGraceMs;
    if (isStart && (!status.hasQuorum || ill.every(isStarting))) return;
    this.#logLoss(status, ill);
    if (status.hasQuorum) this.#logLayout(status);
  }

  #logLoss(status: ClusterStatusResponse, ill: readonly MemberHealth[]): void {
    const loss = lossOf(status);
    if (!this.#loss.changesTo(loss)) return;
    const { voters, quorum, canLose } = status;
    const fields = { voters, quorum, "can-lose-members": canLose?.members ?? 0, "can-lose-zones": canLose?.zones ?? 0 };
    if (loss === "" && canLose?.members === 0) {
      const advice = "a cluster needs three voters to survive a failure";
      this.#logger.log("warn", "the cluster has a quorum, but too few voters to lose one", { ...fields, advice });
      return;
    }
    if (loss === "") {
      this.#logger.log("info", messages[loss], fields);
      return;
    }
    const missing = ill.map(({ name, id, state }) => `${name || hexId(id)} (${state})`);
    this.#logger.log("warn", messages[loss], { ...fields, missing, advice: "run `quoratectl member status`" });
  }

  #logLayout({ members }: ClusterStatusResponse): void {
    const warnings = layoutWarnings(members);
    for (const { problem } of warnings) if (!this.#layouts.has(problem)) this.#layouts.set(problem, new Steady());
    for (const [problem, steady] of this.#layouts) {
      const advice = warnings.find((warning) => warning.problem === problem)?.advice ?? "";
      if (steady.changesTo(advice) && advice !== "") this.#logger.log("warn", problem, { advice });
    }
  }
}
