import { expect, test } from "vitest";
import { mayBeFromPage } from "./web-pages.ts";

const browser = { "user-agent": "Mozilla/5.0", "accept-language": "en" };

test.each([
  ["a member", { host: "m1:2380", "user-agent": "Go-http-client/1.1" }, false],
  ["Node's fetch", { host: "m1:2380", "accept-language": "*", "sec-fetch-mode": "cors" }, false],
  ["PowerShell", { host: "m1:2380", "user-agent": "Mozilla/5.0 PowerShell/7.4" }, false],
  ["a browser in which the operator has typed an address", { ...browser, host: "10.0.0.1:2380" }, false],
  ["a browser in which the operator has typed an IPv6 address", { ...browser, host: "[fd00::1]:2380" }, false],
  ["a browser in which the operator has typed localhost", { ...browser, host: "localhost:2380" }, false],
  ["a page that posts to an address", { ...browser, host: "10.0.0.1:2380", origin: "null" }, true],
  ["a page after DNS rebinding", { ...browser, host: "10.0.0.1.other.example:2380" }, true],
  ["such a page that has emptied its headers", { host: "other.example", "accept-language": "" }, true],
  ["such a page over TLS", { ...browser, host: "a.example", "sec-fetch-mode": "cors", "sec-fetch-site": "none" }, true],
])("the peer port decides whether to refuse the request of %s", (_, headers, expected) => {
  expect(mayBeFromPage(headers)).toBe(expected);
});
