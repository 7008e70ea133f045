/** gRPC status codes. */
export const Status = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

/** The names that Go's gRPC library prints, by code. */
export const statusNames: readonly string[] = Object.keys(Status).map((name) =>
  name === "ok" ? "OK" : name.charAt(0).toUpperCase() + name.slice(1),
);
