import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:tls";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { Certificates } from "../testing/certificates.ts";
import { TlsFiles } from "./files.ts";

const folder = new Certificates();
afterAll(() => folder.remove());
folder.createCa("ca");
folder.createCa("foreign");
folder.renewCa("renewed");
folder.renewCa("other-id", "0102");
folder.certificate("by-id");
folder.certificate("by-serial", { namesCaSerial: true });
folder.certificate("reissued", { ca: "renewed", namesCaSerial: true });
folder.certificate("middle", { isCa: true, namesCaSerial: true });
folder.certificate("leaf", { ca: "middle" });

const advice = /own.pem names another serial number .*trusted.pem .* keep both the old and the new CA/;

/** Writes the files of a member. Both arguments are names with spaces between them. */
function install(chain: string, cas: string): void {
  for (const [file, names] of Object.entries({ "own.pem": chain, "trusted.pem": cas })) {
    const texts = names.split(" ").map((name) => folder.read(`${name}.pem`));
    writeFileSync(folder.path("next"), texts.join(""));
    folder.replace(file, "next");
  }
  folder.replace("own.key", `${chain.split(" ")[0]}.key`);
}

function open(chain: string, cas: string) {
  install(chain, cas);
  const [certFile, keyFile, trustedCaFile] = ["own.pem", "own.key", "trusted.pem"].map((file) => folder.path(file));
  const names = { certFile, keyFile, trustedCaFile, clientCertFile: "", clientKeyFile: "", crlFile: "" };
  const events = { onRenewed: vi.fn(), onProblem: vi.fn(), onMissingCa: vi.fn() };
  return { events, files: new TlsFiles(names, { versions: { minVersion: "TLSv1.2" }, verifies: true, events }) };
}

/** Tells whether a member with these files accepts the certificate of another one with the same files. */
async function connects(files: TlsFiles): Promise<boolean> {
  const { server: options, clientContext: secureContext } = files.current();
  const server = createServer(options, (socket) => socket.on("error", () => undefined)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const socket = connect(server.address().port, "127.0.0.1", { secureContext, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  socket.destroy();
  server.close();
  return socket.authorized;
}

test.each([
  ["by-serial", "renewed"],
  ["by-serial ca", "renewed"],
  ["by-id", "other-id"],
  ["leaf middle", "renewed"],
])("the chain '%s' needs its old CA next to '%s': a reload is refused, and a start says so", async (chain, renewed) => {
  const running = open(chain, "ca");
  const started = open(chain, renewed);
  expect([await connects(running.files), await connects(started.files)]).toEqual([true, false]);
  expect(running.files.isRefused).toBe(true);
  expect(running.events.onProblem.mock.calls.join()).toMatch(advice);
  expect(started.events.onMissingCa.mock.calls.join()).toMatch(advice);
  for (const both of [`ca ${renewed}`, `${renewed} ca`]) {
    install(chain, both);
    for (const { files } of [running, started]) expect([await connects(files), files.isRefused]).toEqual([true, false]);
  }
});

test.each([
  ["by-id", "renewed", true, 0],
  ["reissued", "ca renewed", true, 0],
  ["reissued", "renewed", true, 0],
  ["leaf middle", "middle renewed", true, 0],
  // Clients may have another CA than the member, and those of Go accept its new certificate.
  ["by-serial", "foreign", false, 0],
  ["reissued", "ca", false, 1],
])("a reload with the chain '%s' and the CAs '%s' is accepted", async (chain, cas, doesConnect, errors) => {
  const { files, events } = open("by-serial", "ca");
  install(chain, cas);
  expect([await connects(files), files.isRefused]).toEqual([doesConnect, false]);
  expect(events.onMissingCa).toHaveBeenCalledTimes(errors);
});

test("a renewed CA replaces one that has expired", () => {
  const { files, events } = open("by-serial", "ca");
  const laterMs = Date.now() + 3 * 86_400_000;
  const now = vi.spyOn(Date, "now").mockReturnValue(laterMs);
  onTestFinished(() => now.mockRestore());
  install("by-serial", "renewed");
  files.current();
  expect(events.onRenewed).toHaveBeenCalledOnce();
});
