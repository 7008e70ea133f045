import type { Target } from "../engine/target.ts";
import { commandLine, configFile } from "./flags.ts";
import { grpcMessages, headerBlocks, http2Frames } from "./grpc.ts";
import { http2Client, http2Server } from "./http2-connections.ts";
import { appendStream, chunkedBody, messageStream, raftMessages, responseHead } from "./peer-streams.ts";
import { protobufMessages } from "./protobuf.ts";
import { database } from "./database.ts";
import { log, snapshotFile } from "./files.ts";
import { peerPort, routes } from "./http.ts";
import { jsonRequests } from "./json-requests.ts";
import { posts } from "./posts.ts";
import { services } from "./services.ts";
import { texts } from "./texts.ts";
import { tokens } from "./tokens.ts";
import { uploads } from "./uploads.ts";

/** All targets. */
export const targets: readonly Target[] = [
  http2Frames,
  headerBlocks,
  grpcMessages,
  http2Server,
  http2Client,
  protobufMessages,
  raftMessages,
  messageStream,
  appendStream,
  chunkedBody,
  responseHead,
  texts,
  peerPort,
  routes,
  jsonRequests,
  tokens,
  services,
  posts,
  uploads,
  database,
  log,
  snapshotFile,
  configFile,
  commandLine,
];
