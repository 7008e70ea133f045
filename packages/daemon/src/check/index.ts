// An entry of its own, so that a member does not load it.
export { TerminalLog } from "../process/terminal-log.ts";
export { checkMemberSettings } from "./check-settings.ts";
export type { ServiceFacts } from "./start-checks.ts";
