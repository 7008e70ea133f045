/** The parts of the server that read input, for tests of other packages. */
export { serverFlags, variableOf } from "../flags/table.ts";
export { metricsOnly } from "../http/extra-listener.ts";
export { Router, type RouterParts } from "../endpoints/router.ts";
export { HealthCounters } from "../metrics/health-counters.ts";
export { load } from "./flags.ts";
export { ServedMember, type TestCall, type TestStream } from "./served-member.ts";
export { openJwt } from "../auth/jwt.ts";
export { requestFromJson } from "../gateway/from-json.ts";
export { JsonError, JsonValues } from "../gateway/json-values.ts";
export { schemaOf } from "../gateway/schema.ts";
export { responseToJson } from "../gateway/to-json.ts";
export { noteDirectory } from "../start/directory-notes.ts";
