import { expect, test } from "vitest";
import { HostLookups } from "./host-lookups.ts";
import { toBindOptions } from "./listen.ts";
import { toNameSettings } from "./settings.ts";

const hosts = "::1 localhost ip6-localhost\n127.0.0.1 localhost\nfd00::1 both\n10.0.0.1 both\n";
const facts = { resolvConf: "search .", nsswitchConf: "", hosts, hostName: "", platform: "linux", env: {} };
const lookups = new HostLookups(8, () => toNameSettings(facts));

test.each([
  ["localhost", "127.0.0.1"],
  ["both", "10.0.0.1"],
  ["ip6-localhost", "::1"],
  ["::1", "::1"],
  ["10.0.0.2", "10.0.0.2"],
  ["0.0.0.0", undefined],
  ["::", undefined],
  ["", undefined],
])("a listener for the host %j binds %s", async (host, bound) => {
  expect(await toBindOptions({ host, port: 1 }, lookups)).toEqual({ host: bound, port: 1 });
});

test("a listener for a socket file has no host", async () => {
  expect(await toBindOptions({ path: "socket" }, lookups)).toStrictEqual({ path: "socket" });
});
