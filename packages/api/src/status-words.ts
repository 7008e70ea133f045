/** The words that fields of the status can have. `known-words.ts` fills this, and is not published. @internal */
export interface StatusWords {}

/** Any text for programs, because a later release may add a word. Only the known words in Quorate's own code. @internal */
export type StatusWord<Field extends string> = Field extends keyof StatusWords ? StatusWords[Field] | "" : string;
