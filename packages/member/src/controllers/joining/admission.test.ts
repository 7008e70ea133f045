import { expect, test } from "vitest";
import { announcementAdvice, whyDistrusted, whyNotAdmitted } from "./admission.ts";

const member = (profile, client = "http://a:2379", peer = "http://a:2380") => ({
  name: "a",
  clientUrls: [client],
  peerUrls: [peer],
  profile,
});
const terms = (hasUsers, ...members) => ({
  hasUsers,
  members,
  userOf: (name) => ({ root: "root", app: "limited" })[name] ?? "unknown",
});
const client = (name, isRevoked = false) => ({ kind: "client", name, isRevoked });
const anonymous = { kind: "anonymous" };
const peer = { kind: "member" };
const flags = member({ requiresCertificates: false, certificateNames: ["peer-a"] });
const start = member({ reserve: "spare", requiresCertificates: true, certificateNames: ["peer-b"] });

test.each([
  ["etcd's flags and an open client port", terms(false, flags), true],
  ["etcd's flags and users", terms(true, flags), false],
  ["etcd's flags and certificates", terms(false, flags, member({ requiresCertificates: true })), false],
  ["etcd's flags and only encryption", terms(false, member(flags.profile, "https://a:2379")), true],
  ["a member of etcd with TLS", terms(false, flags, member(undefined, "https://a:2379")), false],
  ["a member of etcd without TLS", terms(false, member(undefined)), true],
  ["a client port for its own machine", terms(false, member(flags.profile, "http://127.0.0.1:2379")), false],
  ["all ports on one machine", terms(false, member(flags.profile, "http://localhost:1", "http://[::1]:2")), true],
  ["quorate start and users", terms(true, start), true],
  ["both lines and users", terms(true, start, flags), false],
])("a cluster with %s decides about a machine that nobody has announced", (_, given, isAdmitted) => {
  for (const caller of [anonymous, peer]) expect(whyNotAdmitted(given, caller, "none") === undefined).toBe(isAdmitted);
});

test.each([
  [anonymous, ["announced", "own-urls"]],
  [peer, ["announced", "own-urls", "own-name"]],
  [client("peer-a"), ["announced", "own-urls", "own-name"]],
  [client("app"), ["announced"]],
])("a protected cluster admits %o with the matches %j", (caller, matches) => {
  const all = ["announced", "own-urls", "own-name", "none"];
  expect(all.filter((match) => whyNotAdmitted(terms(true, flags), caller, match) === undefined)).toEqual(matches);
});

test.each([
  ["a user, while users are off", terms(false, start), client("app"), true],
  ["a user", terms(true, start), client("app"), false],
  ["an unknown user", terms(true, start), client("x"), false],
  ["root", terms(true, start), client("root"), true],
  ["root, after its revocation", terms(true, start), client("root", true), false],
  ["another member", terms(true, flags, start), client("peer-b"), true],
  ["a namesake of a member that has another certificate", terms(true, start), client("a"), false],
  ["a member of etcd", terms(true, member(undefined)), client("a"), true],
  [
    "a user with the name of a member of etcd",
    terms(true, { ...member(undefined), name: "app" }),
    client("app"),
    false,
  ],
])("with one CA, the peer port decides about the certificate of %s", (_, given, caller, isTrusted) => {
  expect(whyDistrusted(given, caller) === undefined).toBe(isTrusted);
});

test.each([
  ["three running voters", 3, [], undefined, []],
  ["a dead namesake", 3, [3n], 2, ["remove 3"]],
  ["one dead voter of three", 3, [3n], undefined, ["remove 3"]],
  ["one dead voter of five", 5, [3n], undefined, []],
])("an announcement next to %s removes only what blocks it", (_, count, dead, old, removals) => {
  const members = Array.from({ length: count }, (_, at) => ({ id: BigInt(at + 1), name: `m${at + 1}` }));
  const view = {
    local: 1n,
    members,
    endpoint: "http://[::1]:1",
    nowMs: 2,
    activeSince: (id) => Number(!dead.includes(id)),
  };
  const advice = announcementAdvice(view, { name: "new", peerUrls: ["u"] }, members[old]);
  expect(advice.match(/`.*?`/g)).toEqual(
    [...removals, "add new --peer-urls=u"].map(
      (words) => `\`quoratectl --endpoints 'http://[::1]:1' member ${words}\``,
    ),
  );
});

test.each([
  ["a member", flags, client("peer-a"), true],
  ["root", flags, client("root"), true],
  ["a user", flags, client("app"), false],
  ["an unknown name", flags, client("x"), false],
  ["an unknown name next to etcd", member(undefined), client("x"), false],
])("only a possible member may forward an operation: %s", (_, other, caller, isAllowed) => {
  expect(whyDistrusted(terms(true, start, other), caller) === undefined).toBe(isAllowed);
});
