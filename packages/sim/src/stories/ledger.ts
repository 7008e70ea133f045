/**
 * Follows each acknowledged write from disk to disk. It shares no decision with the product, and has only one excuse: an
 * operator has seen the write, and has agreed to drop it.
 */
import type { DivergentWrites, Member } from "@quorate/member";
import type { DiskNode } from "../disk/directory-tree.ts";
import { check } from "../invariants/violation.ts";
import { holds, type StoryMachine, valueFor } from "./machine.ts";
import type { Site } from "./site.ts";
import { paths } from "./tools.ts";

function hasBytes(node: DiskNode | undefined, bytes: Uint8Array): boolean {
  if (node === undefined) return false;
  if (node.kind === "directory") return [...node.seen.values()].some((child) => hasBytes(child, bytes));
  const content = Buffer.alloc(node.pages.writtenSize);
  node.pages.read(content, 0);
  return content.includes(Buffer.from(bytes));
}

/**
 * Returns the writes that an operator has seen in a plan. A plan lists only the first keys of many, and counts the rest.
 *
 * @param divergent the writes that only the dropped member has, oldest first.
 */
export function shownWrites({ count, keys, hasMoreKeys }: DivergentWrites, divergent: readonly string[]): string[] {
  return [...new Set([...keys, ...(hasMoreKeys ? divergent.slice(0, count) : [])])];
}

export class Ledger {
  readonly #site: Site;
  readonly #agreed: Set<string> = new Set();

  constructor(site: Site) {
    this.#site = site;
  }

  onAgreed(shownKeys: readonly string[]): void {
    for (const key of shownKeys) this.#agreed.add(key);
  }

  #owedBy({ past }: StoryMachine): string[] {
    return past.held.filter((key) => !this.#agreed.has(key));
  }

  /** A machine that has held a write never serves without it. @throws Violation */
  checkCluster(leader: Member, cluster: readonly StoryMachine[]): void {
    for (const machine of cluster) {
      const left = this.#owedBy(machine).find((key) => !holds(leader, key));
      check(left === undefined, "left-behind", () => `${machine.name} has held ${left}, and serves without it`);
    }
  }

  /** No act of the product destroys the last copy of a write. @throws Violation */
  checkCopies(): void {
    const { machines } = this.#site;
    for (const key of new Set(machines.flatMap((machine) => this.#owedBy(machine)))) {
      const exists =
        machines.some(({ member }) => member !== undefined && holds(member, key)) ||
        machines.some(({ disk }) => hasBytes(disk.names.find(paths.data), valueFor(key)));
      check(exists, "destroyed", () => `no disk has the write ${key} any more`);
    }
  }
}
