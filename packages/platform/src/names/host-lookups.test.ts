import { lookup, lookupService } from "node:dns/promises";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { afterAll, afterEach, expect, onTestFinished, test, vi } from "vitest";
import { DnsServer } from "../testing/index.ts";
import { HostLookups } from "./host-lookups.ts";
import type { NameSettings } from "./settings.ts";

vi.mock("node:dns/promises", async (original) => ({
  ...(await original<object>()),
  lookup: vi.fn(),
  lookupService: vi.fn(),
}));
afterEach(() => vi.resetAllMocks());

const dns = await new DnsServer().listen();
afterAll(() => dns.close());
dns.names
  .set("living.test", { address: "127.0.0.2" })
  .set("both.test", { address: "127.0.0.3", ipv6: "1".padStart(32, "0") })
  .set("six.test", { ipv6: "1".padStart(32, "0") })
  .set("four.test", { address: "127.0.0.4", ipv6: "dropped" })
  .set("2.0.0.127.in-addr.arpa", { pointer: "living.test" });
const dead = Array.from({ length: 8 }, (_, at) => `dead${at}.test`);
for (const name of dead) dns.names.set(name, "dropped");

function lookupsWith(more: Partial<NameSettings>, waitingMax = 100): HostLookups {
  const settings = dns.settings(more);
  return new HostLookups(waitingMax, () => settings);
}
const bySystem = { sources: [] };
const localhost = [{ address: "127.0.0.1", family: 4 }] as never;

test("attempts to connect share one lookup while DNS does not answer, and the last one uses its result", async () => {
  let answer = (): void => undefined;
  vi.mocked(lookup).mockImplementation(() => new Promise((resolve) => (answer = () => resolve(localhost))));
  const lookups = lookupsWith(bySystem);
  const attempt = (): Socket =>
    connect({ host: "db1.example", port: 1, lookup: lookups.forSocket().lookup }).on("error", () => undefined);
  const addressOf = async (socket: Socket): Promise<unknown> => (await once(socket, "lookup"))[1];
  for (let i = 0; i < 50; i++) attempt().destroy();
  const last = addressOf(attempt());
  answer();
  expect(await last).toBe("127.0.0.1");
  expect(lookup).toHaveBeenCalledTimes(1);
  vi.mocked(lookup).mockResolvedValue(localhost);
  expect(await addressOf(attempt())).toBe("127.0.0.1");
  expect(lookup).toHaveBeenCalledTimes(2);
});

test("requests for many host names are refused while DNS does not answer", async () => {
  vi.mocked(lookup).mockReturnValue(new Promise(() => undefined));
  vi.mocked(lookupService).mockReturnValue(new Promise(() => undefined));
  const lookups = lookupsWith(bySystem, 10);
  for (let i = 0; i < 10; i++) {
    lookups.addressesOf(`db${i}.example`).catch(() => undefined);
    lookups.nameOf(`10.0.0.${i}`).catch(() => undefined);
  }
  await expect(lookups.addressesOf("db10.example")).rejects.toThrow("too many requests are waiting for DNS");
  await expect(lookups.nameOf("10.0.0.10")).rejects.toThrow("too many requests are waiting for DNS");
  expect([vi.mocked(lookup).mock.calls.length, vi.mocked(lookupService).mock.calls.length]).toEqual([10, 10]);
});

test("a host name that does not exist is reported to its socket", async () => {
  vi.mocked(lookup).mockRejectedValue(new Error("getaddrinfo ENOTFOUND db1.example"));
  const socket = connect({ host: "db1.example", port: 1, lookup: lookupsWith(bySystem, 10).forSocket().lookup });
  const error = await new Promise((resolve) => socket.once("error", resolve));
  expect(String(error)).toBe("Error: getaddrinfo ENOTFOUND db1.example");
});

test.each(["files dns", "files dns myhostname", "files resolve [!UNAVAIL=return] dns", ""])(
  "no name waits for dead names or for the blocked resolver of the system, with the sources '%s'",
  async (sources) => {
    vi.mocked(lookup).mockReturnValue(new Promise(() => undefined));
    vi.mocked(lookupService).mockReturnValue(new Promise(() => undefined));
    const hosts = "# 127.0.0.8 listed\n127.0.0.9\tfirst Listed # living.test\r\n";
    const lookups = lookupsWith({ sources: sources.split(" "), hosts, searchDomains: ["other", "test"] });
    const waiting = dead.map((name) => lookups.addressesOf(name));
    const found = ["living.test", "living", "both.test.", "six", "four", "LISTED", "::2"].map(async (name) =>
      (await lookups.addressesOf(name)).map(({ address }) => address).join(),
    );
    const all = Promise.all([...found, lookups.nameOf("127.0.0.2"), lookups.nameOf("127.0.0.9")]);
    expect(await Promise.race([...waiting, all])).toEqual([
      "127.0.0.2",
      "127.0.0.2",
      "127.0.0.3,::1",
      "::1",
      "127.0.0.4",
      "127.0.0.9",
      "::2",
      "living.test",
      "first",
    ]);
  },
);

test.each([
  ["DNS does not know", "absent.test", ["files", "dns"]],
  ["DNS drops, if it has another source", "dead0.test", ["files", "dns", "myhostname"]],
  ["DNS knows too, if it prefers another source", "living.test", ["files", "ldap", "dns"]],
])("the system resolves a name that %s", async (_, name, sources) => {
  vi.mocked(lookup).mockResolvedValue(localhost);
  expect(await lookupsWith({ sources, timeoutMs: 50, attempts: 1 }).addressesOf(name)).toBe(localhost);
});

test("a name without an answer occupies no thread, and its error names DNS", async () => {
  const lookups = lookupsWith({ timeoutMs: 50, attempts: 1, searchDomains: ["other", "test"] });
  await expect(lookups.addressesOf("dead0")).rejects.toThrow("lookup dead0: DNS does not answer");
  expect(lookup).not.toHaveBeenCalled();
});

test("the next lookup finds the new address of a member, although the old record is still valid", async () => {
  const lookups = lookupsWith({});
  for (const address of ["127.0.0.5", "127.0.0.6"]) {
    dns.names.set("moving.test", { address });
    expect(await lookups.addressesOf("moving.test")).toEqual([{ address, family: 4 }]);
  }
});

test("only the first query waits for a dead name server, and that server decides again when it is back", async () => {
  const first = await new DnsServer().listen();
  onTestFinished(() => first.close());
  for (const name of ["living.other", "living.test"]) first.names.set(name, "dropped");
  const servers = [...first.settings().servers, ...dns.settings().servers];
  const lookUp = async (timeoutMs: number) =>
    (await lookupsWith({ servers, timeoutMs, searchDomains: ["other", "test"] }).addressesOf("living"))[0].address;
  expect(await lookUp(300)).toBe("127.0.0.2");
  // The test would end before this timeout.
  expect(await lookUp(3_600_000)).toBe("127.0.0.2");
  first.names.clear();
  first.names.set("living.test", { address: "127.0.0.7" });
  expect(await lookUp(3_600_000)).toBe("127.0.0.7");
});

test("a name is not absent while no name server answers for it", async () => {
  const closed = await new DnsServer().listen();
  const servers = [...dns.settings().servers, ...closed.settings().servers];
  closed.close();
  const lookups = lookupsWith({ servers, timeoutMs: 50, attempts: 1 });
  await expect(lookups.addressesOf("dead0.test")).rejects.toThrow("DNS does not answer");
});
