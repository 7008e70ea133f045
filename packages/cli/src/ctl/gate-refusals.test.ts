import { newClusterStatusResponse, newMemberHealth } from "@quorate/api";
import { parseEndpoint } from "@quorate/client";
import { expect, test } from "vitest";
import { refusalsOf } from "./gate-refusals.ts";

interface World {
  /** The client URL of each member. Their peer URLs are on 10.0.0.1 to 10.0.0.3, unless `peerHost` is given. */
  readonly urls?: readonly string[];
  readonly peerHost?: string;
  /** The member that serves a read at its client URL. */
  readonly serving?: bigint;
}

const usual = ["10.0.0.1:2379", "10.0.0.2:2379", "10.0.0.3:2379"];
const loopback = ["127.0.0.1:2379", "127.0.0.1:2379", "127.0.0.1:2379"];
const oneMachine = { urls: ["10.0.0.1:1", "10.0.0.1:2", "10.0.0.1:3"], peerHost: "10.0.0.1" };
const addresses = new Map([
  ["one.example", ["10.0.0.1"]],
  ["all.example", ["10.0.0.1", "10.0.0.2", "10.0.0.3"]],
]);

test.each<[string, string, World, bigint[]]>([
  ["its client URL", "10.0.0.1:2379=refused 10.0.0.2:2379=served", {}, [1n]],
  ["its client URL, although it serves at another", "10.0.0.1:2379=refused", { serving: 1n }, [1n]],
  ["a name of its address", "one.example:2379=refused", {}, [1n]],
  ["the address of its name", "10.0.0.1:2379=refused", { urls: ["one.example:2379"], peerHost: "x" }, [1n]],
  ["its machine, while it advertises loopback", "10.0.0.2:2379=refused", { urls: loopback }, [2n]],
  ["its port on a shared machine", "10.0.0.1:2=refused", oneMachine, [2n]],
  ["the user that the others accept", "10.0.0.1:2379=no-user 10.0.0.2:2379=served", {}, [1n]],
  ["an operator without a user", "10.0.0.1:2379=no-user 10.0.0.2:2379=no-user", {}, []],
  ["another port, while the member serves", "10.0.0.1:4001=refused", { serving: 1n }, []],
  ["one of two endpoints of a member", "10.0.0.1:4001=refused 10.0.0.1:2379=served", {}, []],
  ["another port on a shared machine", "10.0.0.1:9=refused", oneMachine, []],
  ["a URL that all members advertise", "127.0.0.1:2379=refused", { urls: loopback }, []],
  ["a name of all members", "all.example:2379=refused", {}, []],
  ["the address of a former member", "10.0.0.9:2379=refused", {}, []],
  ["nothing, because the endpoint is silent", "10.0.0.1:2379=unknown", {}, []],
])(
  "a refusal of %s (%s) counts against the right members",
  (_, text, { urls = usual, peerHost, serving }, expected) => {
    const members = urls.map((url, at) => ({
      ...newMemberHealth(),
      id: BigInt(at + 1),
      clientUrls: [`https://${url}`],
      peerUrls: [`https://${peerHost ?? `10.0.0.${at + 1}`}:2380`],
    }));
    const replies = text.split(" ").map((word) => {
      const [address, kind] = word.split("=");
      return { endpoint: parseEndpoint(address), kind, cause: "why" };
    });
    const presence = new Map(members.map(({ id }) => [id, { kind: id === serving ? "serves" : "heard" }]));
    const status = { ...newClusterStatusResponse(), members };
    expect([...refusalsOf({ status, presence, replies, addresses }).keys()]).toEqual(expected);
  },
);
