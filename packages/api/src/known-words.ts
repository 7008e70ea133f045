/** Lets the compiler find a mistyped role or state. No file may import this one, or the public types would narrow too. */
import type { MemberRole, MemberState } from "./cluster-status.ts";

declare module "./status-words.ts" {
  interface StatusWords {
    role: MemberRole;
    state: MemberState;
  }
}
