/** The `user-agent` of Quorate's client. A server may end its calls shortly before their deadline, to explain why. */
export const ownUserAgent = "quorate-client";

export function isOwnClient(userAgent: string | undefined): boolean {
  return userAgent === ownUserAgent;
}

export function isGoClient(userAgent: string | undefined): boolean {
  return userAgent?.includes("grpc-go/") === true;
}
