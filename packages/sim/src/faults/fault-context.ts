import type { RandomStream } from "../time/random-stream.ts";
import type { SimNode } from "../machine/node.ts";
import type { Operators } from "../operators/operators.ts";
import type { World } from "../world.ts";

/** What a fault can use. */
export interface FaultContext {
  readonly world: World;
  readonly operators: Operators;
  readonly random: RandomStream;
  readonly victim: SimNode;
  /** Machines with a running process. */
  readonly running: readonly SimNode[];
  readonly durationUs: number;
}

/** A fault that has started. `end` stops it. */
export interface InjectedFault {
  readonly text: string;
  readonly end?: () => void;
}

/** Starts a fault of one kind. Returns undefined when it is not possible now. */
export type FaultAction = (context: FaultContext) => InjectedFault | undefined;

export const nodeNames = (nodes: readonly SimNode[]): string => nodes.map(({ name }) => name).join(" ");
