/** The part of this package that clients of etcd use: all methods, messages and codecs of the public services. */
export * as authpb from "./gen/auth.gen.ts";
export * from "./gen/election.gen.ts";
export * from "./gen/health.gen.ts";
export * from "./gen/kv.gen.ts";
export * from "./gen/lock.gen.ts";
export * from "./gen/quorate.gen.ts";
export * from "./gen/rpc.gen.ts";
