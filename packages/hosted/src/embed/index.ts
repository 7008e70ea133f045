export { type EmbeddedMember, startMember } from "./embedded-member.ts";
export { type FoundedCluster, init, type InitSettings } from "./init.ts";
export type { LogRecord, MemberSettings, StopReason } from "./settings.ts";
