import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { fromJsonValue, toJson } from "@quorate/datadir";
import { handshakeSchema } from "./handshake.ts";
import { outdatedSenderOf } from "./outdated.ts";
import { parseRequest, parseResponse } from "./methods.ts";

/** Each file has calls that the members of a release have exchanged. Older ones have only handshakes, which files store. */
const recorded = (release: string) =>
  readFileSync(new URL(`testdata/${release}.jsonl`, import.meta.url), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
    .map(({ request, response }) => ({ release, kind: Object.keys(request)[0], request, response }));

const requestOf = (json: unknown) => parseRequest(JSON.stringify(json));
const responseOf = (kind, json: unknown) => parseResponse(kind, JSON.stringify(json))?.value;
const handshakeOf = (release: string) => recorded(release).find(({ kind }) => kind === "card").request.card;

test.each(recorded("0.12.0"))(
  "the question $kind of $release and its answer are read, and written again with the same fields",
  ({ request, response }) => {
    const parsed = requestOf(request);
    expect(JSON.parse(toJson({ [parsed.kind]: parsed.request }))).toMatchObject(request);
    expect(JSON.parse(toJson(responseOf(parsed.kind, response)))).toMatchObject(response);
  },
);

test.each(["0.3.0", "0.10.0", "0.11.0"].flatMap(recorded))(
  "a stored handshake of $release is read, and written again with the same fields",
  ({ request, response }) => {
    for (const card of [request.card, response.card])
      expect(JSON.parse(toJson(fromJsonValue(handshakeSchema, card)))).toMatchObject(card);
  },
);

test.each(["0.10.0", "0.11.0"])(
  "the report of a member is accepted if it passes on a handshake that %s has stored",
  (release) => {
    const { response } = recorded("0.12.0").find((call) => call.response.kind === "member");
    const stored = fromJsonValue(handshakeSchema, handshakeOf(release));
    const report = { ...response, opposites: [JSON.parse(toJson({ handshake: stored }))] };
    expect(outdatedSenderOf(JSON.stringify(report))).toBeUndefined();
    expect(responseOf("report", report).divergedMembers).toEqual([{ handshake: stored }]);
  },
);

const member = { clusterId: "c1", id: "a" };
const log = { clusterId: "c1", foundedAt: 3, revision: 9, spans: [[2, 1, 9, 1, 2, 7, 5]], absent: ["b"] };

test.each([
  [{ newDisk: member }, { floor: { term: 3, log: { term: 2, index: 9 } } }],
  [{ emptyStart: member }, {}],
  [{ rival: { clusterId: "c1", urls: ["http://a:1"] } }, {}],
  [{ applicant: {} }, { token: "a.1" }],
  [{ votes: { ...member, badge: "a.1", phase: "new" } }, { areSettled: true }],
  [{ space: member }, { space: { isBusy: true, hasRoom: false } }],
  [{ limits: {} }, { learnersMax: 1 }],
  [{ drop: { badge: "a.1", logs: [log] } }, { kind: "overtaken", why: "it has restarted" }],
])("the question %j and its answer keep their bytes", (request, response) => {
  const parsed = requestOf(request);
  expect(toJson({ [parsed.kind]: parsed.request })).toBe(JSON.stringify(request));
  expect(toJson(responseOf(parsed.kind, response))).toBe(JSON.stringify(response));
});

test("the joiner in the request for a report is called applicant in JSON", () => {
  const joiner = { name: "m4", peerUrls: ["http://a:1"] };
  expect(toJson({ report: { joiner } })).toBe(JSON.stringify({ report: { applicant: joiner } }));
  expect(requestOf({ report: { applicant: joiner } }).request).toMatchObject({ joiner });
});

test.each([
  ["0.10.0", {}, "it runs Quorate 0.10.0 or earlier, which is too old for this release"],
  ["0.11.0", {}, "it runs Quorate 0.11.0, which is too old for this release"],
  ["0.12.0", { release: "0.9.0" }, "it runs Quorate 0.9.0, which is too old for this release"],
  ["0.12.0", {}, undefined],
  ["0.12.0", { release: "0.12.1" }, undefined],
  ["0.12.0", { release: "0.100.0" }, undefined],
  ["0.12.0", { release: "1.0.0" }, undefined],
])("a handshake of %s with %j is refused because: %s", (release, changes, why) => {
  const body = JSON.stringify({ card: { ...handshakeOf(release), ...changes } });
  expect([outdatedSenderOf(body)?.why, parseRequest(body) === undefined]).toEqual([why, why !== undefined]);
});

test("the fences in the stored handshakes of 0.10.0 get their codes, and a code outranks the sentence", () => {
  const cards = recorded("0.10.0").flatMap(({ kind, response }) => (kind === "card" ? response.card : []));
  const kindOf = (card) => fromJsonValue(handshakeSchema, card).fenceKind;
  expect(cards.map(kindOf)).toEqual([undefined, "copy", "stopped", "lost"]);
  expect(kindOf({ ...cards[1], fenceKind: "lost" })).toBe("lost");
});

test("unknown fields are ignored, also those that have the name of a field in the code", () => {
  const card = handshakeOf("0.12.0");
  expect(requestOf({ card: { ...card, later: 1, branch: 7, runId: 7 } })).toEqual(requestOf({ card }));
});

test("unknown values of a later release count as the most cautious known one", () => {
  const card = handshakeOf("0.12.0");
  const about = { ...card.about, standing: "later", claim: "later" };
  expect(requestOf({ card: { ...card, about } }).request.receiver).toMatchObject({
    membership: "unknown",
    claim: "none",
  });
  expect(responseOf("rejoin", { kind: "later", reason: "why" })).toEqual({ kind: "wait", reason: "why" });
});

test.each([
  ["no run ID", { badge: undefined }],
  ["a negative term", { term: -1 }],
  ["an index with a fraction", { commit: 1.5 }],
  ["an ID that is not hexadecimal", { id: "m1" }],
  ["voters that are no list", { voters: "a" }],
  ["a lineage with texts", { spans: [["1"]] }],
  ["a branch that is null", { side: null }],
])("a handshake with %s is refused", (_, changes) => {
  expect(requestOf({ card: { ...handshakeOf("0.12.0"), ...changes } })).toBeUndefined();
});

test.each(["", "null", "[]", "{}", '{"later":{}}', '{"limits":null}'])("the request '%s' is refused", (body) => {
  expect(parseRequest(body)).toBeUndefined();
});

test("a malformed decision to join is refused, although it has a reason", () => {
  expect(responseOf("rejoin", { kind: "join", reason: "why" })).toBeUndefined();
});
