/** The messages between a program and the thread of its members. */

/** Calls a method of the object in the thread. */
export interface ThreadRequest {
  readonly id: number;
  readonly method: string;
  readonly args: readonly unknown[];
}

export type ThreadMessage =
  | { readonly kind: "result"; readonly id: number; readonly value: unknown }
  | { readonly kind: "error"; readonly id: number; readonly isInput: boolean; readonly message: string }
  | { readonly kind: "event"; readonly event: unknown };

export interface ThreadData {
  readonly host: "cluster" | "member" | "init";
  /** The source of this thread, for those that it starts. */
  readonly source: string;
  /** The installed file that contains the source. Empty in a user's bundle. */
  readonly filename: string;
  /** One counter of the events that the program has not taken yet. */
  readonly unread: Int32Array;
}
