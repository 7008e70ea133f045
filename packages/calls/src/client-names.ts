/** Names clients for operators. */
import { bytesOfText, type CallPeer, type LogFields, utf8Decode } from "@quorate/base";

const nameLengthMax = 100;

const userText = (user: string): string => utf8Decode(bytesOfText(user.slice(0, nameLengthMax)));
const certificateOf = (peer: CallPeer): string => (peer.commonName ?? peer.shownName ?? "").slice(0, nameLengthMax);

/** Returns the address of a connection, with its port. */
export function remoteOf({ address, port }: CallPeer): string {
  if (address === "") return "a local socket";
  if (port === undefined) return address;
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}

/** Names a client by its user, else by its certificate, else by its address. All its connections get the same name. */
export function clientOf(peer: CallPeer, user = ""): string {
  if (user !== "") return `user ${userText(user)}`;
  const certificate = certificateOf(peer);
  return certificate === "" ? remoteOf({ address: peer.address }) : `certificate ${certificate}`;
}

/** @param peer undefined if the client has called another member. */
export function clientFields(peer: CallPeer | undefined, user = ""): LogFields {
  const certificate = peer === undefined ? "" : certificateOf(peer);
  return {
    ...(peer !== undefined && { remote: remoteOf(peer) }),
    ...(user !== "" && { user: userText(user) }),
    ...(certificate !== "" && { certificate }),
  };
}
