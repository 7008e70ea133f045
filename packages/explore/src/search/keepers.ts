/** The two ways to keep the state of a member, so that any number of runs can continue from it. */
import { ExploredMember } from "../model/explored-member.ts";
import { positionOfId } from "../model/changes.ts";
import type { MemberInput } from "../model/inputs.ts";
import type { Scope } from "../model/scope.ts";
import { ObjectTexts } from "./object-texts.ts";

export interface Keeper {
  /**
   * Returns a text for a member, which must not be used afterwards. Members with one text count as one state.
   *
   * @param origin the text of the member before, and its input. Undefined at the start of the run.
   */
  save(member: ExploredMember, origin?: { readonly text: string; readonly input: MemberInput }): string;
  load(text: string): ExploredMember;
}

/** The private fields of the core that `FieldKeeper` resets, as the bundle of the search names them. */
interface OpenNode {
  readonly $batches: { $lastToken: number };
  readonly $node: { readonly log: { $rewrites: number } };
  readonly $roles: { $ledTerm: number | undefined };
}

/** Fields of entries, messages, seats, tables of members, snapshots, disks and handshakes. None of these ever changes. */
export const constantKeys: readonly string[] = [
  "encoded",
  "rejectHint",
  "stays",
  "seats",
  "metadata",
  "hardState",
  "runId",
];

/**
 * Keeps all fields of a member. That needs a bundle in which private fields are plain ones (`scripts/lib/open-fields.mjs`).
 *
 * Two members are one state if they are equal in every field but four:
 *
 * - `OutputBatches.#lastToken` and `EntryLog.#rewrites` count batches and replaced logs. The core only compares them with
 *   the values that a waiting batch has taken from them. So they begin again at 0 while no batch waits.
 * - `RoleMachine.#ledTerm` is read only by `isTransferring`, which neither the core nor the search calls.
 * - `OwnFence.#logThrottle` limits a warning that comes only after some time, and no time passes.
 */
export class FieldKeeper implements Keeper {
  readonly #texts: ObjectTexts = new ObjectTexts(constantKeys);

  save(member: ExploredMember): string {
    const { fence, raw, unsynced } = member.host;
    if (!("$batches" in raw))
      throw new TypeError("the search cannot read private fields; start it with npm run explore");
    const { $batches, $node, $roles } = raw as unknown as OpenNode;
    if ((unsynced?.length ?? 0) === 0) $batches.$lastToken = $node.log.$rewrites = 0;
    $roles.$ledTerm = undefined;
    if (fence !== undefined) Object.assign(fence, { $logThrottle: undefined });
    return this.#texts.write(member);
  }

  load(text: string): ExploredMember {
    return this.#texts.read(text) as ExploredMember;
  }
}

/** Keeps the inputs of a member, and gives them to a new one. It merges no states, and runs on the unchanged code. */
export class InputKeeper implements Keeper {
  readonly #scope: Scope;
  readonly #pasts: { readonly position: number; readonly inputs: readonly MemberInput[] }[] = [];

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  save(member: ExploredMember, origin?: { readonly text: string; readonly input: MemberInput }): string {
    const inputs = origin === undefined ? [] : [...(this.#pasts[Number(origin.text)]?.inputs ?? []), origin.input];
    return String(this.#pasts.push({ position: positionOfId(member.host.raw.id), inputs }) - 1);
  }

  load(text: string): ExploredMember {
    const { position = 0, inputs = [] } = this.#pasts[Number(text)] ?? {};
    const member = ExploredMember.cluster(this.#scope)[position] as ExploredMember;
    for (const input of inputs) member.take(input, this.#scope);
    return member;
  }
}
