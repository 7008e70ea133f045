/** Shows a running membership change: its steps, the lines that start new machines, and the catch-up of learners. */
import {
  actionOf,
  type CatchUp,
  dataDirWords,
  fitLines,
  isAddition,
  type MemberEdit,
  type MemberHealth,
  newMachineWords,
  type Operation,
  shellCommand,
  stateOfOperation,
  startsByUnit,
  unitScript,
  unitScriptIntro,
  usesQuorateStart,
  lagAdvice,
  timeLeftText,
  transferProgress,
} from "@quorate/api";
import { escapeControls, noMember } from "@quorate/base";
import { type Io, outputColumns } from "../io.ts";
import { LiveBlock } from "../live-block.ts";
import { humanBytes } from "../print/go-text.ts";

const barWidth = 24;
/** Without a terminal, a wait is printed when it has lasted for this time. */
const waitShownMs = 2000;
/** Without a terminal, the progress of a transfer is printed this often. */
const progressShownMs = 5000;

/** Returns the command line that starts a new member, or the lines for its unit. @param members the current members. */
export function joinLine(
  edit: MemberEdit,
  { id, plan }: Operation,
  members: readonly MemberHealth[],
  endpoints: readonly string[],
): string {
  const isLeaving = (member: MemberHealth): boolean =>
    plan?.edits.some((one) => one.id === member.id && actionOf(one) === "remove") === true;
  const running = members.filter(({ role, state }) => role === "voter" && state === "healthy");
  const staying = running.filter((member) => !isLeaving(member));
  const urls = (staying.length > 0 ? staying : running).flatMap(({ clientUrls }) => clientUrls.slice(0, 1));
  const words = [
    ...newMachineWords(members, urls.length > 0 ? urls : endpoints),
    ...["--name", edit.member],
    ...["--initial-advertise-peer-urls", edit.peerUrls.join()],
    ...(edit.zone === "" ? [] : ["--zone", edit.zone]),
    // If the tool takes the steps, it also promotes the learner.
    ...((actionOf(edit) === "add-learner" || id === "") && !usesQuorateStart(members) ? ["--learner"] : []),
  ];
  return startsByUnit(members) ? unitScript([...words, ...dataDirWords(members, edit.member)]) : shellCommand(...words);
}

function barLine(member: string, share: number, text: string): string {
  const bar = "#".repeat(Math.floor(share * barWidth)).padEnd(barWidth, ".");
  return `${member} [${bar}] ${Math.floor(100 * share)} %  ${text}`;
}

/** Breaks a text into lines, at spaces where that is possible. */
function wrap(text: string, columns: number): string[] {
  return text.match(new RegExp(`\\S.{0,${columns - 1}}(?= |$)|\\S{${columns}}`, "g")) ?? [];
}

export class OperationView {
  readonly #io: Io;
  readonly #block: LiveBlock;
  readonly #print: (text: string) => void;
  readonly #startLine: (edit: MemberEdit, operation: Operation) => string;
  readonly #isForUnit: boolean;
  readonly #announced: Set<string> = new Set();
  /** The first measurement of each learner and unit. */
  readonly #firsts: Map<string, { readonly atMs: number; readonly left: number }> = new Map();
  #steps: readonly string[] = [];
  #printedSteps: Set<string> = new Set();
  #waiting = { text: "", sinceMs: 0, isPrinted: true };
  #nextProgressMs = 0;

  constructor(
    io: Io,
    print: (text: string) => void,
    startLine: (edit: MemberEdit, operation: Operation) => string,
    isForUnit = false,
  ) {
    this.#isForUnit = isForUnit;
    this.#io = io;
    this.#block = new LiveBlock((text) => io.err(text), io.terminalSize);
    this.#print = print;
    this.#startLine = startLine;
  }

  show(operation: Operation): void {
    this.clear();
    const { plan, stepsDone, catchUps, waitingFor, ending } = operation;
    const state = stateOfOperation(operation);
    if (plan === undefined) return;
    if (plan.steps.length > 0) this.#steps = plan.steps.map(({ description }) => description);
    const done = state === "succeeded" ? this.#steps.length : stepsDone;
    for (const [at, text] of this.#steps.slice(0, done).entries()) {
      if (!this.#printedSteps.has(text))
        this.#print(`[${at + 1}/${this.#steps.length}] ${escapeControls(text)}: done\n`);
      this.#printedSteps.add(text);
    }
    if (state !== "running" || ending !== "") return;
    for (const edit of plan.edits.filter((one) => isAddition(one) && one.id !== noMember)) {
      const intro = this.#isForUnit
        ? unitScriptIntro(edit.member)
        : `Start ${edit.member} on its machine. Add its --data-dir and your usual flags:`;
      const commands = this.#startLine(edit, operation).replaceAll(/^/gm, "  ");
      this.#once(`\n${fitLines(intro, outputColumns(this.#io))}\n\n${commands}\n\n`);
    }
    if (plan.isSingleSteps && operation.id !== "")
      for (const text of plan.missingGuarantees) this.#once(`Warning: ${escapeControls(text)}\n`);
    for (const { member, transfer } of catchUps) {
      if (transfer?.obstacle) this.#once(`${escapeControls(member)} does not catch up. ${lagAdvice(transfer)}\n`);
    }
    if (this.#io.isTerminal) return this.#draw(catchUps, waitingFor);
    if (waitingFor !== this.#waiting.text)
      this.#waiting = { text: waitingFor, sinceMs: this.#io.nowMs(), isPrinted: waitingFor === "" };
    if (this.#io.nowMs() >= this.#nextProgressMs) this.#printProgress(catchUps);
  }

  #printProgress(catchUps: readonly CatchUp[]): void {
    this.#nextProgressMs = this.#io.nowMs() + progressShownMs;
    for (const { member, transfer } of catchUps) {
      if (transfer?.totalBytes) this.#print(`${escapeControls(member)}: ${transferProgress(transfer)}\n`);
    }
  }

  /** Prints a long wait. Call this at least once a second. */
  onTick(): void {
    const waiting = this.#waiting;
    if (waiting.isPrinted || this.#io.nowMs() - waiting.sinceMs < waitShownMs) return;
    waiting.isPrinted = true;
    this.#print(`Waiting: ${escapeControls(waiting.text)}\n`);
  }

  #once(text: string): void {
    if (!this.#announced.has(text)) this.#print(text);
    this.#announced.add(text);
  }

  /**
   * Returns the progress bar of a learner. Leaders that run etcd do not report the remaining
   * time, so this method estimates it from how fast the lag shrinks.
   */
  #bar({ member, unit, done, total, transfer }: CatchUp): string {
    if (transfer?.totalBytes)
      return barLine(member, transfer.sentBytes / transfer.totalBytes, transferProgress(transfer));
    const nowMs = this.#io.nowMs();
    const left = total - done;
    const first = this.#firsts.get(`${member} ${unit}`) ?? { atMs: nowMs, left };
    this.#firsts.set(`${member} ${unit}`, first);
    const perSecond = ((first.left - left) * 1000) / (nowMs - first.atMs);
    const share = total === 0 ? 1 : Math.min(1, done / total);
    const amount = unit === "bytes" ? `${humanBytes(done)} of ${humanBytes(total)}` : `${done} of ${total} entries`;
    return barLine(member, share, perSecond > 0 ? `${amount}, ${timeLeftText(left / perSecond)}` : amount);
  }

  #draw(catchUps: readonly CatchUp[], waitingFor: string): void {
    const waiting =
      waitingFor === "" ? [] : wrap(`Waiting: ${escapeControls(waitingFor)}`, this.#io.terminalSize().columns);
    this.#block.show([...catchUps.map((one) => this.#bar(one)), ...waiting]);
  }

  /** Removes the bars. */
  clear(): void {
    this.#block.clear();
  }
}
