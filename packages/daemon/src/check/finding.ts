/** What a step of `quorate check` has found. An error fails the check, and a warning does not. */
export interface CheckFinding {
  readonly level: "error" | "warn";
  readonly title: string;
  readonly text: string;
}
