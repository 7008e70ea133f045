export { type EmbeddedMember, startMember } from "./embedded-member.ts";
export type { LogRecord, MemberSettings, StopReason } from "./settings.ts";
