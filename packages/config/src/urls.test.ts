import { expect, test } from "vitest";
import { parseMemberUrls } from "./urls.ts";

test.each([
  ["http://a:1", "http", "a", 1],
  ["https://A.example:65535", "https", "A.example", 65_535],
  ["http://:0080", "http", "", 80],
  ["http://[::1]:0", "http", "::1", 0],
  ["http://[fe80::1%25eth0]:1", "http", "fe80::1%25eth0", 1],
  ["http://user:p@ss@a:1", "http", "a", 1],
  ["http://a:1?b=/c:d", "http", "a", 1],
  ["http://a:1#b@c", "http", "a", 1],
  ["unix://a:1", "unix", "a:1", 0],
  ["unixs:///run/a b;c", "unixs", "/run/a b;c", 0],
  ["unix:a", "unix", "a", 0],
])("the URL %s has the scheme %s, the host '%s' and the port %i", (text, scheme, host, port) => {
  expect(parseMemberUrls([text])).toEqual([{ scheme, host, port, text }]);
});

test("only the scheme of a URL is put in lower case, because member IDs are hashes of the text", () => {
  const urls = parseMemberUrls(["UNIX://A", " HTTP://B:01 ", "http://B:01"]);
  expect(urls.map(({ text }) => text)).toEqual(["http://B:01", "unix://A"]);
});

test.each([
  ["separate URLs with commas", ["http://a:1 http://b:1", "http://a:1;", "https://a\tb:1", "http://a:1?b c"]],
  ["net/url: invalid control character in URL", ["http://a\x01:1", "unix://a\x7fb", "a\x01b"]],
  ["missing protocol scheme", [":2379", "://a:1"]],
  ["first path segment in URL cannot contain colon", ["127.0.0.1:1", "[::1]:1", "my_host:1", "m1=http://a:1"]],
  ["missing ']' in host", ["http://[::1:1", "ftp://[a/]"]],
  ['invalid port ":x" after host', ["http://a:x", "http://[::1]:x/", "ftp://a:x", "http://u:p@a:1:x"]],
  ['invalid port "1" after host', ["http://[::1]1"]],
  ["URL scheme must be http, https, unix, or unixs: ", ["", "a", "localhost:1", "ftp://a:1/b", "//a:1", "/a:b"]],
  ['not have the form "host:port": ', ["http://a", "http://a:", "http://a:65536", "http://::1:1", "http://[::1]"]],
  ['not have the form "host:port": ', ["http:a:1", "http:/a:1", "http://a/", "http://u:p@a", "http://a:65536/"]],
  ["URL must not contain a path: ", ["http://a:1/", "https://[::1]:1/b?c"]],
])("the refusal '%s' is given for the URLs %j", (refusal, texts) => {
  for (const text of texts) expect(() => parseMemberUrls([text]), text).toThrow(refusal);
});
