import type { CallPeer } from "@quorate/base";
import type { HttpCall } from "./http-call.ts";

/** Fair queuing knows a connection by the identity of its peer, so each connection keeps one object. */
const peersWithoutUser: WeakMap<CallPeer, CallPeer> = new WeakMap();

/** Returns the same client, but its certificate only appears in logs, and names no user. */
export function withoutUser(peer: CallPeer): CallPeer {
  const plain = peersWithoutUser.get(peer) ?? { address: peer.address, port: peer.port, shownName: peer.commonName };
  peersWithoutUser.set(peer, plain);
  return plain;
}

/**
 * Returns the client of a request, without the user of its certificate if a web page has made the request. A browser
 * shows its certificate for the requests of any page, which would allow cross-site request forgery.
 *
 * Browsers send `Origin` with each POST and each WebSocket, and `Sec-Fetch-Site` with other requests. A page can remove
 * neither. `Sec-Fetch-Mode` is no sign of a page, because Node's `fetch` sends it too.
 */
export function peerUnlessPage(call: HttpCall): CallPeer {
  const isFromPage = (call.header("origin") ?? call.header("sec-fetch-site")) !== undefined;
  return isFromPage ? withoutUser(call.peer) : call.peer;
}
