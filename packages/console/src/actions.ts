/** A change has two halves: one tells what it would do, and the other does it. */
import type { Client } from "@quorate/client";
import type { Observation } from "@quorate/doctor";
import type { ClusterChange, Preview, Undoable } from "./messages.ts";
import type { Operations } from "./operations.ts";

/** What changes work with. */
export interface Tools {
  readonly client: Client;
  /** Returns a line of `quoratectl` for endpoints that work. */
  readonly ctl: (...words: readonly string[]) => string;
  readonly ctlAt: (endpoint: string, ...words: readonly string[]) => string;
  /** Runs calls at one member. */
  readonly at: <Result>(endpoint: string, use: (client: Client) => Promise<Result>) => Promise<Result>;
  readonly observe: () => Promise<Observation>;
  readonly operations: Operations;
  /** Tells whether a member had a zone in the last status. */
  readonly hasZones: () => boolean;
}

/** A change that was made, and can be taken back. */
export interface DoneChange extends Omit<Undoable, "command"> {
  /** The endpoints in it change when members fail. */
  commandNow(): string;
  /** Asks the cluster whether another client has taken the change back. */
  isUndone(): Promise<boolean>;
}

export interface ConsoleAction {
  preview(): Promise<Omit<Preview, "basis"> & { readonly basis?: string }>;
  /** @param basis from the preview. */
  run(basis: string): Promise<DoneChange | void>;
}

export type Actions = {
  readonly [Kind in ClusterChange["kind"]]: (
    tools: Tools,
    change: Extract<ClusterChange, { kind: Kind }>,
  ) => ConsoleAction;
};
