// An entry of its own, so that a member does not load it.
export { TerminalLog } from "../process/terminal-log.ts";
export { checkMemberSettings, type CheckRequest } from "./check-settings.ts";
export { noService, type ServiceFacts } from "./service.ts";
