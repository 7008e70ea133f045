/** The parsers of this package, for tests of other packages. */
export { ChunkBuilder } from "../codecs/chunk-builder.ts";
export { ChunkedBody } from "../streams/chunked-body.ts";
export { PeerHandler } from "../serving/handler.ts";
export { hashRevisionOf } from "../queries/hash-request.ts";
export { refusalToStep } from "../inbox.ts";
export { defaultLimits } from "../limits.ts";
export { parseMembers } from "../queries/members-json.ts";
export { MessageDecoder, messageEncoder } from "../codecs/message-codec.ts";
export { MsgAppDecoder, MsgAppEncoder } from "../codecs/msgapp-codec.ts";
export { RefusalLog } from "../serving/refusal-log.ts";
export { requestPath } from "../serving/request-path.ts";
export { ResponseSplitter } from "../streams/response-splitter.ts";
export { parseTarget } from "../dialing/urls.ts";
export { parseServerVersion } from "../version.ts";
export { FakeHost } from "./fake-host.ts";
export { messageWith } from "./messages.ts";
