import { X509Certificate } from "node:crypto";
import { Socket } from "node:net";
import { expect, test } from "vitest";
import { Connections, mustEnd } from "./connections.ts";
import {
  certificateRevocation,
  clientCredentials,
  clusterKeyText,
  createGeneration,
  fingerprintOf,
  memberCredentials,
  parseClusterKey,
  revocationsOf,
  rotated,
  userRevocation,
  withRevocation,
} from "./index.ts";
import { certificateRefusal, changeRefusal } from "./trust.ts";
import { Uses } from "./uses.ts";

const saved = (key) => parseClusterKey(Buffer.from(clusterKeyText(key)));
const revoking = (key) => saved(withRevocation(key, userRevocation("app")));
const step = async (key) => saved(await rotated(key));
const issued = async (key, user) => new X509Certificate((await clientCredentials(key, user)).cert);

const plain = [await createGeneration(1)];
const once = revoking(plain);
const twice = revoking(once);
const trust = await step(once);
const sign = await step(trust);
const late = revoking(trust);
const certificates = {
  first: await issued(plain, "app"),
  sibling: await issued(plain, "app"),
  second: await issued(once, "app"),
  third: await issued(twice, "app"),
  other: await issued(plain, "app2"),
  nameless: await issued(plain, ""),
  newer: await issued(sign, "app"),
};
const member = new X509Certificate((await memberCredentials(plain, { name: "app", hosts: [] })).members.cert);
const keys = {
  plain,
  once,
  twice,
  competing: revoking(plain),
  single: saved(withRevocation(plain, certificateRevocation(certificates.first))),
  noMember: saved(withRevocation(plain, certificateRevocation(member))),
  trust,
  sign,
  drop: await step(sign),
  late,
  lateDrop: await step(await step(late)),
};

test.each([
  ["plain", ""],
  ["single", "first"],
  ["once", "first sibling"],
  ["sign", "first sibling"],
  ["twice", "first sibling second newer"],
  ["competing", "first sibling second third newer"],
  ["lateDrop", "first sibling second third newer"],
])("the key %s revokes the certificates [%s]", (key, expected) => {
  const refused = Object.keys(certificates).filter((name) =>
    certificateRefusal(keys[key], "clients", certificates[name]),
  );
  expect(refused.join(" ")).toBe(expected);
});

test("a revocation leaves the file together with its generation", () => {
  expect([keys.drop, keys.lateDrop].map((key) => revocationsOf(key).length)).toEqual([0, 1]);
});

test("the peer port refuses a client's certificate from any CA, but no member with a revoked user's name", () => {
  expect(certificateRefusal(plain, "members", certificates.first)).toContain("certificate of a client");
  expect(certificateRefusal(once, "members", member)).toBeUndefined();
});

test.each([
  ["once", "twice", "takes it"],
  ["once", "trust", "takes it"],
  ["trust", "once", "takes it"],
  ["sign", "drop", "takes it"],
  ["once", "plain", "lacks the revocation"],
  ["once", "competing", "lacks the revocation"],
  ["late", "once", "lacks the revocation"],
  ["late", "drop", "lacks the revocation"],
  ["once", "drop", "shares no generation"],
])("a member with the key %s reads the file %s: %s", (from, to, expected) => {
  expect(changeRefusal(keys[from], keys[to]) ?? "takes it").toContain(expected);
});

const links = {
  client: { role: "clients", isDialled: false, certificate: certificates.second, generation: plain[0] },
  renewed: { role: "clients", isDialled: false, certificate: certificates.newer, generation: sign[0] },
  indirect: { role: "clients", isDialled: false, certificate: certificates.other, generation: undefined },
  accepted: { role: "members", isDialled: false, certificate: member, generation: plain[0] },
  dialled: { role: "members", isDialled: true, certificate: member, generation: plain[0] },
};

test.each([
  ["once", "trust", ""],
  ["trust", "sign", "accepted"],
  ["sign", "drop", "client indirect accepted dialled"],
  ["trust", "late", "client renewed"],
  ["trust", "noMember", "renewed indirect accepted dialled"],
])("a change of the key from %s to %s ends the connections [%s]", (from, to, expected) => {
  expect(
    Object.keys(links)
      .filter((name) => mustEnd(links[name], keys[from], keys[to]))
      .join(" "),
  ).toBe(expected);
});

test("a handshake of the old generation that ends after the step drop gives no connection", () => {
  const ended = [certificates.second, certificates.newer].map((certificate) => {
    const socket = new Socket();
    new Connections().add({ socket, certificate, isDialled: false }, "clients", sign, keys.drop);
    return socket.destroyed;
  });
  expect(ended).toEqual([true, false]);
});

test("a member remembers the end of each user's last connection, for 1,000 users", () => {
  let nowMs = 5;
  const uses = new Uses(() => nowMs);
  uses.begin("g", { user: "open" }, "a");
  for (let at = 0; at < 1000; at++) {
    const end = uses.begin("g", { user: `user${at}` }, "b");
    nowMs += 1;
    end();
  }
  expect([uses.watchedMs, uses.of("g").length, ...uses.of("g").slice(0, 2)]).toEqual([
    1000,
    1000,
    { user: "open", address: "a", connections: 1, agoMs: 0 },
    { user: "user1", address: "b", connections: 0, agoMs: 998 },
  ]);
});

test.each([
  ["first other", "plain", "app app2"],
  ["first sibling other", "once", "app2"],
  ["second first", "once", "app"],
  ["first", "single", ""],
  ["sibling first", "single", "app"],
])("after connections with [%s], the key %s counts the users [%s]", (names, key, expected) => {
  const connections = new Connections();
  for (const name of names.split(" "))
    connections.add({ socket: new Socket(), certificate: certificates[name] }, "clients", plain, plain);
  const uses = connections.uses.of(fingerprintOf(plain[0]), revocationsOf(keys[key]));
  expect(uses.map(({ user }) => user).join(" ")).toBe(expected);
});
