/** Compares the JSON gateway with that of etcd 3.7. */
import { once } from "node:events";
import http from "node:http";
import { methods } from "@quorate/calls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { WebSocket } from "ws";
import { realBinary, Scope, waitFor } from "../../support/index.ts";
import { masked } from "./answers.ts";
import { b64, post } from "./json-calls.ts";
import { type HttpAsk, Pair, type Side } from "./pair.ts";

const scope = new Scope();
afterAll(() => scope.close());

const a = b64("a");
const b = b64("b");
const large = "9223372036854775807";

/** In this order. Texts, because JSON.stringify cannot write the large numbers. */
const sameAnswers: readonly (readonly [route: string, body: string])[] = [
  ["kv/put", `{"key":"${a}","value":"${b}"}`],
  ["kv/put", `{"key":"${a}","value":"-_8","prevKv":true,"unknown":{},"lease":null}`],
  ["kv/range", `{"key":"${a}","unknown":{"x":[1]}}`],
  ["kv/put", ` \r\n{"key":"${b}"} {"key":"ignored"}`],
  ["kv/put", ""],
  ["kv/range", `{"key":"AA==","range_end":"AA==","sort_order":"DESCEND","sortTarget":3,"limit":"1"}`],
  ["kv/range", `{"key":"${a}","revision":${large}}`],
  ["kv/range", `{"key":"${a}","limit":1e2,"count_only":true}`],
  ["kv/range", `{"key":"${a}","limit":-1,"keys_only":true}`],
  ["kv/range", `{"key":"AA==","range_end":"AA==","limit":"10e-1","revision":"0.4E+1"}`],
  ["lease/keepalive", `{"ID":"1e3"}`],
  ["lease/keepalive", `{"ID":"2.0"}`],
  ["lease/keepalive", `{"ID":1.2345678901234567e+18}`],
  ["lease/keepalive", `{"ID":1.5e17}`],
  ["lease/grant", `{"ID":${large},"TTL":600}`],
  ["lease/grant", `{"ID":-9007199254740993,"TTL":"700"}`],
  ["lease/grant", `{"ID":"${large}","TTL":600}`],
  ["kv/put", `{"key":"${b}","lease":${large}}`],
  ["kv/range", `{"key":"${b}"}`],
  ["lease/keepalive", `{"ID":${large}}`],
  ["lease/keepalive", `{"ID":5}`],
  ["kv/lease/timetolive", `{"ID":5}`],
  ["lease/revoke", `{"ID":-9007199254740993}`],
  ["kv/lease/leases", "{}"],
  [
    "kv/txn",
    `{"compare":[{"key":"${b}","target":"LEASE","lease":${large}}],"success":[{"request_range":{"key":"${a}"}},{"requestTxn":{}}]}`,
  ],
  [
    "kv/txn",
    `{"compare":[{"key":"${a}","target":"CREATE","create_revision":0}],"failure":[{"request_delete_range":{"key":"${a}","prev_kv":true}}]}`,
  ],
  ["election/campaign", `{"name":"${a}","lease":${large},"value":"${b}"}`],
  ["election/leader", `{"name":"${a}"}`],
  ["election/observe", `{"name":"${a}"}`],
  ["election/leader", `{"name":"${b}"}`],
  ["lock/lock", `{"name":"${b}","lease":"${large}"}`],
  ["kv/lease/revoke", `{"ID":${large}}`],
  ["lease/revoke", `{"ID":${large}}`],
  ["watch", `{"create_request":{"key":"${a}","watch_id":9007199254740991}}`],
  ["kv/compaction", `{"revision":3}`],
  ["kv/range", `{"key":"${a}","revision":2}`],
  ["cluster/member/list", "{}"],
  ["cluster/member/remove", `{"ID":18446744073709551615}`],
  ["maintenance/alarm", `{"action":"ACTIVATE","memberID":18446744073709551615,"alarm":"NOSPACE"}`],
  ["kv/put", `{"key":"${a}"}`],
  ["maintenance/alarm", `{"action":2,"memberID":"18446744073709551615","alarm":1}`],
  ["auth/role/add", `{"name":"\\u00e9\\"<\\n😀"}`],
  ["auth/role/list", "{}"],
  ["auth/authenticate", "{}"],
  ["nothing", "{}"],
  ["kv/range/", "{}"],
];

/** The texts of these errors differ. */
const refused = [
  "{",
  "[]",
  "null",
  "key=a",
  `{9007199254740993:1,"key":"${a}"}`,
  `{"key":"${a}",}`,
  `{'key':'a'}`,
  `{"key":"a"}`,
  `{"key":"a b!"}`,
  `{"key":5}`,
  `{"limit":1.5}`,
  `{"limit":"x"}`,
  `{"limit":9223372036854775808}`,
  `{"limit":00000000000000001}`,
  `{"keys_only":"true"}`,
  `{"keys_only":true,"keysOnly":true}`,
];

function comparable([status, text]: readonly [number, string]): unknown {
  const { error, ...body } = JSON.parse(text) as Record<string, unknown>;
  // Quorate also sends the fields of earlier versions.
  const { code, message } = (typeof error === "object" ? error : {}) as Record<string, unknown>;
  return { status, body, code, message };
}

/** Opens a stream whose request stays open. Collects the chunks of the response. */
function openStream(
  side: Side,
  route: string,
): { request: http.ClientRequest; chunks: string[]; isOver: () => boolean } {
  const chunks: string[] = [];
  let isOver = false;
  const request = http.request(`${side.member.clientUrl}/v3/${route}`, { method: "POST", agent: false }, (response) => {
    response
      .on("data", (chunk: Buffer) => chunks.push(masked(String(chunk), side.mask)))
      .on("end", () => (isOver = true));
  });
  scope.defer(() => void request.on("error", () => undefined).destroy());
  return { request, chunks, isOver: () => isOver };
}

const linesOf = (chunks: readonly string[]): unknown[] =>
  chunks
    .join("")
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line) as unknown);

describe.skipIf(realBinary("etcd-3.7") === undefined)("the JSON gateway", () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await Pair.start(scope, {
      oracle: "etcd-3.7",
      flags: ["--cors=http://good.test:80", "--host-whitelist=127.0.0.1"],
    });
  });

  async function agreed<T>(script: (side: Side) => Promise<T>, what = ""): Promise<T> {
    const [theirs, ours] = await Promise.all(pair.sides.map(script));
    expect(ours, what).toEqual(theirs);
    return ours as T;
  }

  test("the gateway maps requests, responses and errors like etcd, with all 64 bits of numbers", async () => {
    for (const [route, body] of sameAnswers)
      await agreed(async (side) => comparable(await post(side, route, body)), `${route} ${body}`);
  });

  test.each(refused)("the gateway refuses the body %s like etcd", async (body) => {
    const outcome = await agreed(async (side) => {
      const [status, text] = await post(side, "kv/range", body);
      return [status, (JSON.parse(text) as { code: number }).code];
    });
    expect(outcome).toEqual([400, 3]);
  });

  test("etcd has each route that Quorate has, except those for membership, samples and authors", async () => {
    for (const route of [...methods.values()].flatMap((method) => method.http)) {
      const [theirs, ours] = await pair.http({ path: `/v3/${route}` });
      expect([route, theirs.status, ours.status]).toEqual([
        route,
        /^(membership|traffic|authors)\//.test(route) ? 404 : 501,
        501,
      ]);
    }
  });

  const range = { method: "POST", path: "/v3/kv/range", body: `{"key":"${b64("none")}"}` };
  test.each<[string, HttpAsk, number]>([
    ["the old prefix", { ...range, path: "/v3beta/kv/range?x=1" }, 200],
    ["a prefix that is gone", { ...range, path: "/v3alpha/kv/range" }, 404],
    ["an allowed origin", { ...range, headers: { Origin: "http://good.test:80" } }, 200],
    ["a preflight", { path: range.path, method: "OPTIONS", headers: { Origin: "http://good.test:80" } }, 200],
    ["another host", { ...range, headers: { Host: "bad.test" } }, 421],
    ["a timeout", { ...range, headers: { "Grpc-Timeout": "5S" } }, 200],
    ["a malformed timeout", { ...range, headers: { "Grpc-Timeout": "soon" } }, 400],
    ["metadata", { ...range, headers: { "Grpc-Metadata-Hasleader": "true" } }, 200],
  ])("a request with %s gets the status and the headers of etcd", async (_what, ask, status) => {
    const outcome = await agreed(async (side) => {
      const answer = await side.http(ask);
      return [
        answer.status,
        ...["access-control-allow-origin", "content-type", "grpc-metadata-content-type"].map(
          (name) => answer.headers[name],
        ),
      ];
    });
    expect(outcome[0]).toBe(status);
  });

  test.each([
    ["kv/put", { key: b64("filled"), "php-etcd-client": 1 }, 200],
    ["auth/disable", { name: "root", password: "secret" }, 200],
    ["kv/txn", { success: [{ Request: { RequestPut: { key: b64("k") } } }] }, 400],
    ["kv/put", { keys: b64("k") }, 400],
    ["kv/deleterange", { prefix: b64("k") }, 400],
    ["auth/user/add", { names: "u", password: "p" }, 400],
    ["auth/user/changepw", { names: "u", password: "p" }, 400],
    ["auth/role/grant", { name: "r", perms: { key: b64("k") } }, 400],
    ["auth/role/grant", { names: "r", perm: { key: b64("k") } }, 400],
    ["auth/role/revoke", { roles: "r", key: b64("k") }, 400],
    ["cluster/member/add", { peerUrls: ["http://a:1"] }, 400],
    ["cluster/member/update", { id: 1, peerURLs: ["http://a:1"] }, 404],
    ["election/proclaim", { leaders: { key: b64("k") } }, 500],
  ])("%s with %j has the result of etcd, although a field is unknown", async (path, body, status) => {
    const answers = await Promise.all(pair.sides.map((side) => post(side, path, JSON.stringify(body))));
    const [theirs, ours] = answers.map(([code, text]) => [code, JSON.parse(text).message]);
    expect([ours, ours[0]]).toEqual([theirs, status]);
  });

  test("only etcd executes a write with a misspelt field", async () => {
    const answers = await Promise.all(pair.sides.map((side) => post(side, "lease/grant", `{"ID":77,"ttl":600}`)));
    expect(answers.map(([status]) => status)).toEqual([200, 400]);
    expect(JSON.parse(answers[1][1]).message).toBe('unknown field "ttl"; the fields in its place are: TTL, ID');
    await post(pair.sides[0], "lease/revoke", `{"ID":77}`);
  });

  test("only etcd executes a request with an origin that --cors does not name", async () => {
    const answers = await pair.http({ ...range, headers: { Origin: "http://bad.test" } });
    expect(answers.map(({ status }) => status)).toEqual([200, 403]);
  });

  test("a watch continues after its request has ended, with one message in each chunk", async () => {
    const key = b64("watched");
    await agreed(async (side) => {
      const { request, chunks } = openStream(side, "watch");
      request.end(`{"create_request":{"key":"${key}","prev_kv":true}}`);
      for (const [seen, route] of ["kv/put", "kv/deleterange"].entries()) {
        await waitFor("a message", () => linesOf(chunks).length === seen + 1);
        await post(side, route, `{"key":"${key}"}`);
      }
      await waitFor("the last event", () => linesOf(chunks).length === 3);
      if (side === pair.ours) expect(chunks.map((chunk) => linesOf([chunk]).length)).toEqual([1, 1, 1]);
      return linesOf(chunks);
    });
  });

  test("a keep-alive answers each request of an open body, and ends with the body", async () => {
    const { request, chunks, isOver } = openStream(pair.ours, "lease/keepalive");
    await post(pair.ours, "lease/grant", `{"ID":9,"TTL":60}`);
    request.write(`{"ID":9}\n{"I`);
    await waitFor("the first response", () => chunks.length === 1);
    request.end(`D":9}${`{"ID":9}`.repeat(500)}`);
    await waitFor("the end", isOver);
    expect(linesOf(chunks)).toEqual(
      Array.from({ length: 502 }, () => ({ result: expect.objectContaining({ ID: "9", TTL: "60" }) as unknown })),
    );
  });

  test("a WebSocket carries a watch like that of etcd", async () => {
    await agreed(async (side) => {
      const socket = new WebSocket(`${side.member.clientUrl.replace("http", "ws")}/v3/watch`);
      const messages: unknown[] = [];
      socket.on("message", (data: Buffer) => messages.push(JSON.parse(masked(String(data), side.mask))));
      await once(socket, "open", { signal: AbortSignal.timeout(10_000) });
      socket.send(`{"create_request":{"key":"${b64("ws")}"}}`);
      await waitFor("the watch", () => messages.length === 1);
      await post(side, "kv/put", `{"key":"${b64("ws")}","value":"${a}"}`);
      await waitFor("the event", () => messages.length === 2);
      socket.close();
      return messages;
    });
  });

  test("large values and ranges arrive whole, and a larger request is refused like in etcd", async () => {
    const putOf = (at: number, bytes: number): string =>
      JSON.stringify({ key: b64(`large/${at}`), value: Buffer.alloc(bytes, at).toString("base64") });
    for (let at = 0; at < 40; at++)
      await agreed(async (side) => (await post(side, "kv/put", putOf(at, at < 3 ? 1_500_000 : 999 * at)))[0]);
    await agreed(async (side) =>
      comparable(await post(side, "kv/range", JSON.stringify({ key: b64("large/"), range_end: b64("large0") }))),
    );
    await agreed(async (side) => comparable(await post(side, "kv/put", putOf(0, 1_600_000))));
    await agreed(async (side) => comparable(await post(side, "kv/put", putOf(0, 2_200_000))));
  });

  test("bodies that are too long or too deep get a clear refusal, and the next request works", async () => {
    const deep = `${'{"success":[{"request_txn":'.repeat(20_000)}{}${"}]}".repeat(20_000)}`;
    expect(await post(pair.ours, "kv/txn", deep)).toEqual([400, expect.stringContaining("more than 1000 levels")]);
    expect(await post(pair.ours, "kv/put", `{"key":"${"A".repeat(4e6)}"}`)).toEqual([
      429,
      expect.stringContaining("larger than max"),
    ]);
    expect(await post(pair.ours, "kv/put", `{"key":"hello"}`)).toEqual([
      400,
      expect.stringContaining("field key: it must be a text in base64"),
    ]);
    expect(await post(pair.ours, "kv/range", `\ufeff${range.body}`)).toEqual([
      400,
      expect.stringContaining("byte order mark"),
    ]);
    expect((await post(pair.ours, "kv/range", range.body))[0]).toBe(200);
  });

  test("the gateway serves the membership service", async () => {
    const [, text] = await post(pair.ours, "membership/status", "");
    expect(JSON.parse(text)).toMatchObject({ members: [{ name: "m1", role: "voter" }] });
  });
});
