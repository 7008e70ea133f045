import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { toMemberId } from "@quorate/base";
import { MessageType } from "@quorate/raft";
import { afterEach, expect, test } from "vitest";
import { messageWith } from "../testing/messages.ts";
import { StartedMembers } from "../testing/started-members.ts";

const scope = new StartedMembers();
afterEach(() => scope.close());

test.each([
  ["GET", 410, "removed member", true, undefined],
  ["GET", 403, "forbidden", false, undefined],
  ["GET", 404, "", false, /not in its member list/],
  ["GET", 412, "cluster ID mismatch", false, /cluster/],
  ["GET", 412, "incompatible version", false, /version/],
  ["GET", 412, "other", false, undefined],
  ["GET", 500, "cluster ID mismatch", false, undefined],
  ["POST", 403, "", true, undefined],
  ["POST", 410, "gone", false, undefined],
  ["POST", 404, "", false, undefined],
  ["POST", 412, "cluster ID mismatch", false, /cluster/],
  ["POST", 412, "incompatible version", false, /version/],
  ["POST", 412, "other", false, undefined],
  ["POST", 200, "", false, undefined],
])(
  "a peer's answer to %s with %i '%s' means a removal: %s, and warns of %s",
  async (method, status, text, isRemoved, cause) => {
    const { transport, host, logger } = await scope.start(0xa1n);
    let answers = 0;
    const server = createServer((request, response) => {
      if (request.method !== method || !/^\/raft($|\/stream)/.test(request.url ?? "")) return;
      answers += 1;
      response.writeHead(status, { "X-Server-Version": "3.6.0" }).end(`${text}\n`);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    scope.defer(() => server.close().closeAllConnections());
    const to = toMemberId(0xb2n);
    transport.addPeer(to, [`http://127.0.0.1:${(server.address() as AddressInfo).port}`]);
    transport.send([messageWith({ type: MessageType.voteResp, from: host.memberId, to })]);
    // There are two streams, so the third request follows a refusal.
    await host.until(() => (method === "GET" ? answers > 2 : host.unreachable.length > 0));
    const warnings = logger.lines.map(({ message }) => message).filter((line) => line.startsWith("a peer refuses"));
    expect([host.removedSeen > 0, warnings]).toEqual([isRemoved, cause ? [expect.stringMatching(cause)] : []]);
  },
);
