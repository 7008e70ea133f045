/** Helpers and inner parts, for tests of other packages. */
export { openJwt } from "../auth/jwt.ts";
export { memberOptions } from "../boot/member-options.ts";
export { Router } from "../endpoints/router.ts";
export { requestFromJson } from "../gateway/from-json.ts";
export { JsonError, JsonValues } from "../gateway/json-values.ts";
export { schemaOf } from "../gateway/schema.ts";
export { responseToJson } from "../gateway/to-json.ts";
export { metricsOnly } from "../http/extra-listener.ts";
export { HealthCounters } from "../metrics/health-counters.ts";
export { startFlagsOf } from "../status/advised-flags.ts";
export { ServedMember, TestCall, TestStream } from "./served-member.ts";
