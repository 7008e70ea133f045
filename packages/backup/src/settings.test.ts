import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { findLocation } from "./stores/aws-profile.ts";
import { parseLocation } from "./stores/location.ts";
import { proxyFor } from "./stores/proxies.ts";
import { retryAfterMs } from "./stores/s3-requests.ts";
import { parseTime, periodMs, timeText } from "./times.ts";

const berlin = (atMs: number): number =>
  atMs >= Date.parse("2026-03-29T01:00Z") && atMs < Date.parse("2026-10-25T01:00Z") ? 120 : 60;
const nowMs = Date.parse("2026-11-02T00:30:00+01:00");

test.each([
  ["now", "2026-11-02T00:30:00+01:00"],
  ["10m ago", "2026-11-02T00:20:00+01:00"],
  ["1 Hour 30 minutes ago", "2026-11-01T23:00:00+01:00"],
  ["0:05", "2026-11-02T00:05:00+01:00"],
  ["yesterday 14:05:09", "2026-11-01T14:05:09+01:00"],
  ["23:00 UTC", "2026-11-02T00:00:00+01:00"],
  ["2026-07-01 12:00", "2026-07-01T12:00:00+02:00"],
  ["2026-07-01T12:00:00.123456Z", "2026-07-01T14:00:00.123+02:00"],
  ["2026-07-01 12:00:00 -0330", "2026-07-01T17:30:00+02:00"],
])("the time %j is printed back as %s, which means the same", (typed, printed) => {
  expect(timeText(parseTime(typed, nowMs, berlin), berlin)).toBe(printed);
  expect(parseTime(printed, nowMs, berlin)).toBe(Date.parse(printed));
});

test("a time west of Greenwich is printed with a negative offset", () => {
  expect(timeText(nowMs, () => -210)).toBe("2026-11-01T20:00:00-03:30");
});

test.each([
  ["14:05", "2026-11-02T14:05:00+01:00 is in the future"],
  ["2026-10-25 02:30", "has happened twice"],
  ...["2026-03-29 02:30", "2026-02-30 10:00", "2026-07-01", "10m", "1M ago", "25:00", "0:05 CST", "9999999w ago"].map(
    (typed) => [typed, "not a valid time"],
  ),
])("the time %j is refused: %s", (typed, message) => {
  expect(() => parseTime(typed, nowMs, berlin)).toThrow(message);
});

test.each([
  ["14d", 14 * 86_400_000],
  ["90 days", 90 * 86_400_000],
  ["1.5h", 5_400_000],
  ["14", undefined],
  ["-1d", undefined],
  ["3 months", undefined],
])("the period %j has %s ms", (typed, ms) => {
  expect(periodMs(typed)).toBe(ms);
});

const keys = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };

test.each([
  ['"/var/backups"\r', {}, { kind: "folder", name: "/var/backups" }],
  ["C:\\backups", {}, { kind: "folder" }],
  ["s3://b", {}, { bucketUrl: "https://b.s3.us-east-1.amazonaws.com", prefix: "" }],
  [
    "S3://a.b//x/y/",
    { AWS_DEFAULT_REGION: "eu-west-1" },
    { bucketUrl: "https://s3.eu-west-1.amazonaws.com/a.b", prefix: "x/y/" },
  ],
  ["s3://b", { AWS_ENDPOINT_URL: "http://all", AWS_ENDPOINT_URL_S3: "'http://h:9/'" }, { bucketUrl: "http://h:9/b" }],
  ["s3://b", { "\ufeffAWS_SESSION_TOKEN": "t\r" }, { credentials: { sessionToken: "t" } }],
])("the target %j with %j is understood", (typed, variables, location) => {
  expect(parseLocation(typed, { ...keys, ...variables })).toMatchObject(location);
});

test.each([
  ["", {}, "is empty"],
  ["s3:/b/x", {}, "not a target"],
  ["gs://b", {}, "not a target"],
  ["~/backups", {}, "home directory"],
  ["s3://host:9000/b", {}, "no name of a bucket"],
  ["s3://b/../c", {}, "in its prefix"],
  ["s3://b", { AWS_ENDPOINT_URL: "host:9000" }, "AWS_ENDPOINT_URL"],
  ["s3://b", { AWS_SECRET_ACCESS_KEY: "" }, "AWS_SECRET_ACCESS_KEY is not set"],
])("the target %j with %j is refused: %s", (typed, variables, message) => {
  expect(() => parseLocation(typed, { ...keys, ...variables })).toThrow(message);
});

test.each([
  [{ HTTP_PROXY: "p:1" }, "s3.example.com", undefined],
  [{ HTTPS_PROXY: "p:1\r" }, "s3.example.com", "http://p:1/"],
  [{ https_proxy: "https://a:b@p", HTTPS_PROXY: "other" }, "s3.example.com", "https://a:b@p/"],
  ...["*", "x, Example.com", ".example.com", "*.example.com", "s3.example.com:443"].map((NO_PROXY) => [
    { HTTPS_PROXY: "p", NO_PROXY },
    "s3.example.com",
    undefined,
  ]),
  [{ HTTPS_PROXY: "p", no_proxy: "ample.com,example.com:80,10.0.0.0/8," }, "s3.example.com", "http://p/"],
  [{ HTTPS_PROXY: "p", no_proxy: "10.0.0.0/8" }, "10.1.2.3", undefined],
  [{ HTTPS_PROXY: "p", no_proxy: "10.0.0.0/16" }, "10.1.2.3", "http://p/"],
  [{ HTTPS_PROXY: "p", no_proxy: "fd00::/8" }, "[fd00::1]", undefined],
])("with %j, the proxy for https://%s is %s", (variables, host, href) => {
  expect(proxyFor(parseLocation("s3://b", variables).proxies, "https", host, 443)?.href).toBe(href);
});

test("a proxy of another kind is refused, without its password", () => {
  const { proxies } = parseLocation("s3://b", { HTTPS_PROXY: "socks5://a:secret@p" });
  expect(() => proxyFor(proxies, "https", "h", 443)).toThrow(/^HTTPS_PROXY is not the URL of an HTTP proxy$/);
});

test.each([
  [undefined, 0],
  ["4", 4000],
  ["soon", 0],
  ["86400", 300_000],
  ["Thu, 01 Jan 2026 00:00:07 GMT", 7000],
  ["Wed, 01 Jan 2025 00:00:07 GMT", 0],
])("Retry-After: %s asks for %i ms", (after, ms) => {
  expect(retryAfterMs({ "retry-after": after, date: "Thu, 01 Jan 2026 00:00:00 GMT" })).toBe(ms);
});

const awsConfig = `[default]
region = eu-west-1
[profile minio]
region = home # a comment
endpoint_url = http://minio:9000
[profile split]
endpoint_url = http://all
services = own
[profile virtual]
endpoint_url = https://oss/base/
s3 =
  addressing_style = virtual
[services own]
s3 =
  endpoint_url = http://only-s3
`;

test.each([
  [{}, "https://b.s3.eu-west-1.amazonaws.com", "eu-west-1"],
  [{ AWS_PROFILE: "minio" }, "http://minio:9000/b", "home"],
  [{ AWS_PROFILE: "minio", ...keys }, "http://minio:9000/b", "home"],
  [{ AWS_PROFILE: "minio", AWS_ENDPOINT_URL: "http://h", AWS_REGION: "r" }, "http://h/b", "r"],
  [{ AWS_PROFILE: "minio", AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: "true" }, "https://b.s3.home.amazonaws.com", "home"],
  [{ AWS_PROFILE: "split" }, "http://only-s3/b", "us-east-1"],
  [{ AWS_PROFILE: "virtual" }, "https://b.oss/base", "us-east-1"],
  [{ AWS_PROFILE: "virtual", AWS_ENDPOINT_URL: "http://127.0.0.1:9" }, "http://127.0.0.1:9/b", "us-east-1"],
  [{ AWS_PROFILE: "virtual", AWS_ENDPOINT_URL: "http://[::1]:9" }, "http://[::1]:9/b", "us-east-1"],
  [{ AWS_PROFILE: "keys" }, "http://next-to-keys/b", "us-east-1"],
  [{ AWS_CONFIG_FILE: "~/missing" }, "https://b.s3.us-east-1.amazonaws.com", "us-east-1"],
])("with AWS's files and %j, s3://b is %s in %s", async (variables, bucketUrl, region) => {
  const home = mkdtempSync(join(tmpdir(), "quorate-aws-"));
  onTestFinished(() => rmSync(home, { recursive: true }));
  mkdirSync(join(home, ".aws"));
  writeFileSync(join(home, ".aws/config"), awsConfig);
  writeFileSync(join(home, ".aws/credentials"), "[keys]\r\nendpoint_url=http://next-to-keys\r\n");
  expect(await findLocation("s3://b", { HOME: home, ...variables })).toMatchObject({ bucketUrl, region });
});
