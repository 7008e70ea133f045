/** The parsers of this package and fake connections, for tests of other packages. */
export { ClientSession } from "../client/session.ts";
export { ConnectionError, clientPreface } from "../h2/frames.ts";
export { FrameReader } from "../h2/frame-reader.ts";
export { HpackDecoder } from "../h2/hpack-decoder.ts";
export { HpackEncoder } from "../h2/hpack-encoder.ts";
export { MessageReader } from "../message-reader.ts";
export { FakeSocket } from "./fake-socket.ts";
export { frame, grpcMessage, settingsFrame, uint32 } from "./raw-peer.ts";
