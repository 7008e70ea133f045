import { expect, test } from "vitest";
import { isLibraryWebSocket, originKind } from "./origins.ts";

const rules = {
  cors: ["https://app.example", "http://old.example:80/", "chrome-extension://abc"],
  advertisedUrls: ["http://m1.example:2379", "unix://socket:0"],
};

test.for([
  ["https://app.example", "127.0.0.1:2379", false, "listed"],
  ["http://old.example", "127.0.0.1:2379", false, "listed"],
  ["chrome-extension://abc", "127.0.0.1:2379", false, "listed"],
  ["chrome-extension://other", "127.0.0.1:2379", false, "foreign"],
  ["http://app.example", "127.0.0.1:2379", false, "foreign"],
  ["https://other.example", "m1.example:2379", true, "foreign"],
  ["null", "null", true, "foreign"],
  ["", "127.0.0.1:2379", false, "foreign"],
  // A page at another port of the same machine.
  ["http://localhost:3000", "localhost:2379", false, "foreign"],
  ["http://10.0.0.1", "10.0.0.1", true, "foreign"],
  // After DNS rebinding, the page has the origin that it calls.
  ["http://other.example:2379", "other.example:2379", false, "foreign"],
  ["http://127.0.0.1.other.example:2379", "127.0.0.1.other.example:2379", false, "foreign"],
  ["http://m1.example:2379", "m1.example:2379", false, "program"],
  ["http://127.0.0.1:12379", "127.0.0.1:12379", false, "program"],
  ["ws://localhost:2379", "localhost:2379", false, "program"],
  ["http://[::1]:2379", "[::1]:2379", false, "program"],
  ["10.0.0.1:2379", "10.0.0.1:2379", false, "program"],
  ["http://balancer.example:2379", "balancer.example:2379", true, "program"],
  ["billing", "127.0.0.1:2379", false, "program"],
] as const)("the origin %j in a request for %s with TLS %s is %s", ([origin, host, isTls, kind]) => {
  expect(originKind(rules, { origin, host, isTls })).toBe(kind);
});

test("--cors=* lists each origin", () => {
  expect(originKind({ ...rules, cors: ["*"] }, { origin: "null", host: "", isTls: false })).toBe("listed");
});

const key = { "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==" };

test.for([
  [key, true],
  [{ ...key, "user-agent": "billing/1.0", authorization: "token" }, true],
  [{ upgrade: "websocket" }, false],
  [{ ...key, "user-agent": "Mozilla/5.0" }, false],
  [{ ...key, "accept-language": "en" }, false],
  [{ ...key, pragma: "no-cache" }, false],
  [{ ...key, "sec-websocket-extensions": "permessage-deflate" }, false],
] as const)("a request with the headers %j is the WebSocket of a library: %s", ([headers, expected]) => {
  expect(isLibraryWebSocket({ header: (name) => headers[name] })).toBe(expected);
});
