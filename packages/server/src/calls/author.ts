import { bytesOfText, type Call, type CallPeer, utf8Decode } from "@quorate/base";
import { type Author, newAuthor, type Proposer } from "@quorate/member";
import type { Requester } from "@quorate/state";

const nameLengthMax = 256;

/** The last author of each connection. A connection usually has one user, but that of a proxy has many. */
const lastAuthors: WeakMap<CallPeer, { readonly username: string; readonly author: Author }> = new WeakMap();

/** The ellipsis prevents that a shortened name is taken for that of another user. */
const shortened = (name: string): string => (name.length > nameLengthMax ? `${name.slice(0, nameLengthMax)}…` : name);

/** Returns the author of a client's request. Call this before the proposal, because the connection may close later. */
export function authorOf(peer: CallPeer, { username }: Requester): Author {
  const last = lastAuthors.get(peer);
  if (last?.username === username) return last.author;
  const certificate = peer.commonName ?? peer.shownName ?? "";
  const author = newAuthor(
    "client",
    shortened(utf8Decode(bytesOfText(username))),
    shortened(certificate),
    peer.address,
  );
  lastAuthors.set(peer, { username, author });
  return author;
}

export const proposerOf = (call: Call, who: Requester): Proposer => ({
  ...who,
  author: authorOf(call.peer, who),
  caller: call,
});
