import { connect } from "node:net";
import type { Scope, ServerMember } from "../../support/index.ts";

/** The leader stays in the joint configuration while the leaving member waits for a client that does not hang up. */
export function holdJoint(scope: Scope, { clientUrl }: ServerMember): void {
  const socket = connect(Number(new URL(clientUrl).port), "127.0.0.1").on("error", () => undefined);
  socket.write(`PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0`);
  scope.defer(() => void socket.destroy());
}
