import { createPrivateKey, X509Certificate } from "node:crypto";
import { once } from "node:events";
import fs, { rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { type AddressInfo, connect as connectPlain, createServer, type Server, type Socket } from "node:net";
import { connect, type ConnectionOptions } from "node:tls";
import type { LogFields } from "@quorate/base";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { NodeClock } from "../node-clock.ts";
import { Certificates } from "../testing/index.ts";
import { clientTlsOptions } from "./client.ts";
import { TlsGate, type TlsGateOptions } from "./gate.ts";
import { dialFailure } from "./handshake-errors.ts";
import type { TlsPolicy } from "./policy.ts";
import { parseRevocationLists } from "./revocation-list.ts";

let certificates: Certificates;
const servers: Server[] = [];

beforeAll(() => {
  certificates = new Certificates();
  certificates.createCa("ca");
  certificates.createCa("other-ca");
  certificates.certificate("server", { names: "IP:127.0.0.1,DNS:localhost" });
  certificates.certificate("good", { names: "DNS:client.test,DNS:*.wild.test" });
  certificates.certificate("second");
  certificates.certificate("rsa", { keyType: "rsa" });
  certificates.certificate("stranger", { ca: "other-ca" });
  certificates.certificate("expired", { days: -1 });
  certificates.certificate("for-servers", { purposes: "serverAuth" });
  certificates.certificate("two-names", { commonName: "good/CN=second" });
  certificates.revocationList("none", []);
  certificates.revocationList("one", ["second"]);
});
afterAll(() => certificates.remove());
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

interface Gate {
  readonly port: number;
  readonly lines: { readonly message: string; readonly fields: LogFields }[];
}

/** Listens on a free port. @returns the port. */
async function listen(onConnection: (socket: Socket) => void): Promise<number> {
  const server = createServer(onConnection);
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

/** Opens a port with TLS. It sends "welcome" to accepted clients. */
async function open(policy: TlsPolicy, options: Partial<TlsGateOptions> = {}): Promise<Gate> {
  const lines: Gate["lines"] = [];
  const logger = {
    log: (_level: string, message: string, fields: LogFields = {}) => void lines.push({ message, fields }),
  };
  const gate = new TlsGate({
    policy,
    logger,
    endpoint: "client",
    protocols: ["http/1.1"],
    onSecure: (socket) => socket.end("welcome"),
    ...options,
  });
  return { port: await listen((socket) => gate.accept(socket)), lines };
}

/** Connects with a certificate, or without one. Returns the text from the server: empty if it refuses the client. */
function dial({ port }: Gate, name?: string, options: ConnectionOptions = {}): Promise<string> {
  const own =
    name === undefined ? {} : { cert: certificates.read(`${name}.pem`), key: certificates.read(`${name}.key`) };
  return new Promise((resolve) => {
    let text = "";
    const socket = connect({ port, host: "127.0.0.1", ca: certificates.read("ca.pem"), ...own, ...options });
    socket.on("data", (chunk: Buffer) => {
      text += chunk.toString();
    });
    socket.on("error", () => undefined);
    socket.on("close", () => resolve(text));
  });
}

const clientPolicy = (rest: Parameters<Certificates["policy"]>[1] = {}): TlsPolicy =>
  certificates.policy("server", { checkClientAddress: false, ...rest });

describe("a port with TLS", () => {
  test("a TLS port logs why it refuses a client, with the client's address and port", async () => {
    const gate = await open(clientPolicy());
    expect(await dial(gate, "good")).toBe("welcome");
    expect(gate.lines).toEqual([]);
    const refused: readonly (readonly [string | undefined, RegExp])[] = [
      [undefined, /client didn't provide a certificate/],
      ["stranger", /signed by unknown authority/],
      ["expired", /has expired/],
      ["for-servers", /incompatible key usage/],
    ];
    for (const [name, why] of refused) {
      expect(await dial(gate, name)).toBe("");
      const line = gate.lines.pop();
      expect(line?.message).toBe("rejected connection on client endpoint");
      expect(line?.fields["error"]).toMatch(why);
      expect(line?.fields["remote-addr"]).toMatch(/^127\.0\.0\.1:[1-9]\d+$/);
    }
    await new Promise<void>((resolve) => {
      const plain = connectPlain(gate.port, "127.0.0.1", () => plain.write("GET / HTTP/1.1\r\n\r\n"));
      plain.on("error", () => undefined).on("close", () => resolve());
    });
    expect(gate.lines.pop()?.fields["error"]).toBe("tls: first record does not look like a TLS handshake");
  });

  test.each<ConnectionOptions>([
    { maxVersion: "TLSv1.2" },
    { ciphers: "TLS_AES_128_GCM_SHA256" },
    { ciphers: "TLS_AES_256_GCM_SHA384" },
    { ciphers: "TLS_CHACHA20_POLY1305_SHA256" },
  ])("a refused client with %j gets an alert that says why, and nothing after it", async (options) => {
    const gate = await open(clientPolicy({ crl: "one.der", allowedCommonNames: ["good", "second"] }));
    expect(await dial(gate, "good", options)).toBe("welcome");
    let sent = Promise.resolve(Buffer.alloc(0) as Buffer);
    const port = await listen((client) => {
      const server = connectPlain(gate.port, "127.0.0.1").on("error", () => undefined);
      const chunks: Buffer[] = [];
      server.on("data", (chunk: Buffer) => chunks.push(chunk));
      sent = new Promise((resolve) => server.on("close", () => resolve(Buffer.concat(chunks))));
      client
        .on("error", () => undefined)
        .pipe(server)
        .pipe(client);
    });
    const expected = {
      expired: "certificate expired",
      stranger: "unknown ca",
      "for-servers": "bad certificate",
      second: "bad certificate",
      rsa: "bad certificate",
    };
    for (const [name, alert] of Object.entries(expected)) {
      const [ca, cert, key] = ["ca.pem", `${name}.pem`, `${name}.key`].map((file) => certificates.read(file));
      const socket = connect({ port, host: "127.0.0.1", ca, cert, key, ...options }).resume();
      expect(String(await new Promise((resolve) => socket.on("error", resolve).on("close", resolve)))).toContain(
        `alert ${alert}`,
      );
      socket.destroy();
      const [type, bytes] = options.ciphers === undefined ? [21, 2] : [23, 19];
      expect([...(await sent).subarray(-bytes - 5, -bytes)]).toEqual([type, 3, 3, 0, bytes]);
    }
  });

  test("a trusted CA need not be self-signed, for clients and for servers", async () => {
    certificates.certificate("middle-ca", { isCa: true });
    certificates.certificate("below", { ca: "middle-ca" });
    const policy = certificates.policy("below", { ca: "middle-ca", checkClientAddress: false });
    const gate = await open(policy);
    const trust = { ca: certificates.read("middle-ca.pem"), allowPartialTrustChain: true };
    expect([await dial(gate, "below", trust), await dial(gate, "good", trust)]).toEqual(["welcome", ""]);
    expect(await dial(gate, undefined, clientTlsOptions(policy))).toBe("welcome");
  });

  test("a TLS port refuses TLS versions below 1.2", async () => {
    const gate = await open(clientPolicy());
    const old = { minVersion: "TLSv1.1", maxVersion: "TLSv1.1", ciphers: "DEFAULT@SECLEVEL=0" } as const;
    expect(await dial(gate, "good", old)).toBe("");
    expect(gate.lines.map(({ fields }) => fields["error"])).toEqual(["tls: client offered only unsupported versions"]);
  });

  test("a TLS port accepts clients without a certificate only if none is required", async () => {
    expect(await dial(await open(clientPolicy({ requireClientCertificate: false })))).toBe("welcome");
  });

  test("a TLS port accepts only certificates with an allowed host name, pattern or common name", async () => {
    const hosts = await open(clientPolicy({ allowedHostnames: ["nobody.test", "client.test"] }));
    expect([await dial(hosts, "good"), await dial(hosts, "second")]).toEqual(["welcome", ""]);
    expect(hosts.lines[0]?.fields["error"]).toMatch(/^client certificate authentication failed/);
    const below = await open(clientPolicy({ allowedHostnames: ["a.wild.test"] }));
    expect(await dial(below, "good")).toBe("welcome");
    const deeper = await open(clientPolicy({ allowedHostnames: ["a.b.wild.test", "good"] }));
    expect(await dial(deeper, "good")).toBe("");
    const address = await open(clientPolicy({ allowedHostnames: ["127.0.0.1"] }));
    expect([await dial(address, "good"), await dial(address, "second")]).toEqual(["", "welcome"]);
    const names = await open(clientPolicy({ allowedCommonNames: ["first", "second"] }));
    expect([await dial(names, "good"), await dial(names, "second")]).toEqual(["", "welcome"]);
    expect(await dial(names, "two-names")).toBe("");
  });

  test("a TLS port never resumes a session, also after a certificate was renewed", async () => {
    for (const end of ["pem", "key"]) certificates.replace(`before.${end}`, `server.${end}`);
    const { port } = await open(certificates.policy("before", { checkClientAddress: false }));
    const own = {
      ca: certificates.read("ca.pem"),
      cert: certificates.read("good.pem"),
      key: certificates.read("good.key"),
    };
    const sessions: Buffer[] = [];
    const isReused = (options: ConnectionOptions): Promise<boolean> =>
      new Promise((resolve) => {
        const socket = connect({ port, host: "127.0.0.1", ...own, ...options });
        socket.on("session", (bytes: Buffer) => void sessions.push(bytes));
        socket.on("data", () => undefined);
        socket.on("secureConnect", () => {
          const reused = socket.isSessionReused();
          socket.on("close", () => resolve(reused));
        });
      });
    for (let renewals = 0; renewals < 2; renewals++) {
      for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
        await isReused({ maxVersion });
        const session = sessions.pop();
        expect(await isReused({ maxVersion, ...(session === undefined ? {} : { session }) })).toBe(false);
      }
      certificates.replace("before.pem", "server.pem");
    }
  });

  test("when many clients send the second message of their handshakes at once, a turn processes at most four", async () => {
    const turns = [0];
    const onSecure = (socket: Socket): void => {
      if (turns.at(-1) === 0) setImmediate(() => turns.push(0));
      turns.push((turns.pop() ?? 0) + 1);
      socket.end("welcome");
    };
    const gate = await open(clientPolicy(), { clock: new NodeClock(), onSecure });
    const clients = 40;
    const held: (() => void)[] = [];
    /** Delays all messages of a client after the first one, until all clients have sent their second one. */
    const port = await listen((client) => {
      const server = connectPlain(gate.port, "127.0.0.1");
      server.on("error", () => undefined).pipe(client);
      client
        .on("error", () => undefined)
        .once("data", (hello: Buffer) => {
          server.write(hello);
          client.once("data", (second: Buffer) => {
            held.push(() => void server.write(second));
            if (held.length === clients) for (const send of held) send();
          });
        });
    });
    const answers = await Promise.all(Array.from({ length: clients }, () => dial({ ...gate, port }, "good")));
    expect(new Set(answers)).toEqual(new Set(["welcome"]));
    expect(Math.max(...turns)).toBeLessThanOrEqual(4);
  });

  test("a TLS port refuses to repeat the handshake of an open connection", async () => {
    const { port } = await open(clientPolicy({ requireClientCertificate: false }), { onSecure: () => undefined });
    const socket = connect({ port, host: "127.0.0.1", ca: certificates.read("ca.pem"), maxVersion: "TLSv1.2" });
    const outcome = await new Promise((resolve) => {
      socket.on("error", (error) => resolve(error.message));
      socket.on("secureConnect", () => socket.renegotiate({}, resolve));
    });
    socket.destroy();
    expect(outcome).toMatch(/no renegotiation/);
  });

  test("a TLS port uses renewed certificates, CAs and revocation lists from the next connection on", async () => {
    for (const end of ["pem", "key"]) certificates.replace(`own.${end}`, `server.${end}`);
    certificates.replace("trusted.pem", "ca.pem");
    certificates.replace("revoked.der", "none.der");
    const gate = await open(
      certificates.policy("own", { ca: "trusted", crl: "revoked.der", checkClientAddress: false }),
    );
    const greeted = async (): Promise<string[]> => {
      const names = ["second", "good", "stranger"];
      const answers = await Promise.all(names.map((name) => dial(gate, name)));
      return names.filter((_name, i) => answers[i] === "welcome");
    };
    expect(await greeted()).toEqual(["second", "good"]);
    certificates.replace("revoked.der", "one.der");
    expect(await greeted()).toEqual(["good"]);
    certificates.replace("trusted.pem", "other-ca.pem");
    expect(await greeted()).toEqual(["stranger"]);
    certificates.replace("trusted.pem", "ca.pem");
    expect(await greeted()).toEqual(["good"]);
    for (const end of ["key", "pem"]) certificates.replace(`own.${end}`, `stranger.${end}`);
    expect(await greeted()).toEqual([]); // These clients do not trust the new certificate.
    expect(await dial(gate, "good", { ca: certificates.read("other-ca.pem") })).toBe("welcome");
  });

  test("a TLS port keeps its previous pair while the new one cannot be used, and obeys a new revocation list", async () => {
    for (const end of ["pem", "key"]) certificates.replace(`kept.${end}`, `server.${end}`);
    certificates.replace("kept-list.der", "none.der");
    const gate = await open(certificates.policy("kept", { crl: "kept-list.der", checkClientAddress: false }));
    certificates.replace("kept.pem", "stranger.pem");
    expect([await dial(gate, "second"), await dial(gate, "good")]).toEqual(["welcome", "welcome"]);
    certificates.replace("kept-list.der", "one.der");
    expect([await dial(gate, "second"), await dial(gate, "good")]).toEqual(["", "welcome"]);
  });

  test.each<[string, (path: string) => void]>([
    ["empty", (path) => writeFileSync(path, "")],
    ["truncated", (path) => writeFileSync(path, certificates.read("one.pem").slice(0, 200))],
    ["missing", (path) => rmSync(path)],
  ])("a TLS port accepts no certificate while its revocation list is %s", async (_, damage) => {
    certificates.replace("damaged.crl", "none.der");
    const gate = await open(clientPolicy({ crl: "damaged.crl" }));
    damage(certificates.path("damaged.crl"));
    expect([await dial(gate, "second"), await dial(gate, "good")]).toEqual(["", ""]);
    expect(gate.lines[0].fields["error"]).toBe("the revocation list cannot be used");
    certificates.replace("damaged.crl", "one.pem");
    expect([await dial(gate, "second"), await dial(gate, "good")]).toEqual(["", "welcome"]);
  });

  test("a TLS port keeps its pair during a renewal from RSA to ECDSA and back, key first", async () => {
    for (const end of ["pem", "key"]) certificates.replace(`typed.${end}`, `rsa.${end}`);
    const policy = certificates.policy("typed", { checkClientAddress: false });
    const gate = await open(policy);
    const subject = (): string | undefined => policy.material().certificates[0]?.certificate.subject;
    for (const [before, after] of [
      ["rsa", "server"],
      ["server", "rsa"],
    ]) {
      certificates.replace("typed.key", `${after}.key`);
      expect([await dial(gate, "good"), subject()]).toEqual(["welcome", `CN=${before}`]);
      certificates.replace("typed.pem", `${after}.pem`);
      expect([await dial(gate, "good"), subject()]).toEqual(["welcome", `CN=${after}`]);
    }
  });

  test("a TLS port still accepts its clients after the file of trusted CAs was emptied or damaged", async () => {
    certificates.replace("only-ca.pem", "ca.pem");
    const gate = await open(clientPolicy({ ca: "only-ca" }));
    for (const content of ["", "rubbish", certificates.read("ca.pem").toString().replace("MI", "--")]) {
      writeFileSync(certificates.path("only-ca.pem"), content);
      expect([await dial(gate, "good"), await dial(gate, "stranger")]).toEqual(["welcome", ""]);
    }
    expect(() => certificates.policy("server", { ca: "only-ca" })).toThrow("only-ca.pem: ");
  });
});

test("each TLS file is read again after it was replaced, and not before", () => {
  const sources = {
    "each.pem": "server.pem",
    "each.key": "server.key",
    "each-client.pem": "good.pem",
    "each-client.key": "good.key",
    "each-ca.pem": "ca.pem",
    "each-list.der": "one.der",
  };
  for (const [file, source] of Object.entries(sources)) certificates.replace(file, source);
  const policy = certificates.policy("each", { client: "each-client", ca: "each-ca", crl: "each-list.der" });
  for (const [file, source] of Object.entries(sources)) {
    const before = policy.material();
    expect(policy.material(), file).toBe(before);
    certificates.replace(file, source);
    expect(policy.material(), file).not.toBe(before);
  }
});

test("a revocation list is read again after a read has failed, although its file has not changed", () => {
  certificates.replace("unread.crl", "none.der");
  const policy = certificates.policy("server", { crl: "unread.crl" });
  certificates.replace("unread.crl", "one.der");
  const { readFileSync } = fs;
  const failing = vi.spyOn(fs, "readFileSync").mockImplementation((path) => {
    if (String(path).endsWith("unread.crl")) throw Object.assign(new Error("too many open files"), { code: "EMFILE" });
    return readFileSync(path);
  });
  syncBuiltinESMExports();
  const during = policy.material();
  failing.mockRestore();
  syncBuiltinESMExports();
  expect([during.isListUnusable, policy.material().isListUnusable, policy.material().revoked[0].serials.size]).toEqual([
    true,
    false,
    1,
  ]);
});

test("a key of another type than its certificate is refused, for listeners and for outgoing connections", () => {
  certificates.replace("mixed.pem", "rsa.pem");
  certificates.replace("mixed.key", "good.key");
  const message =
    "mixed.key: tls: private key type does not match public key type: the key is EC, the certificate is for RSA";
  expect(() => certificates.policy("mixed")).toThrow(message);
  expect(() => certificates.policy("server", { client: "mixed" })).toThrow(message);
});

test.each<[string, (text: string) => string | Buffer]>([
  ["a byte order mark and CRLF", (text) => `\ufeff${text.replaceAll("\n", "\r\n")}`],
  ["UTF-16", (text) => Buffer.from(`\ufeff${text}`, "utf16le")],
  ["big-endian UTF-16", (text) => Buffer.from(`\ufeff${text}`, "utf16le").swap16()],
  ["indentation", (text) => text.replace(/^/gm, "    ")],
  ["spaces for line breaks", (text) => text.replaceAll("\n", " ")],
  ["the quotation marks and escapes of JSON", (text) => JSON.stringify(text)],
  ["no line break between two blocks", (text) => text.replaceAll("-\n-", "--")],
])("certificates, keys, CAs and revocation lists with %s work like clean files", async (_form, save) => {
  const files = {
    "saved.pem": certificates.read("server.pem"),
    "saved.key": certificates.read("server.key"),
    "saved-ca.pem": certificates.read("other-ca.pem") + certificates.read("ca.pem"),
    "saved.crl": certificates.read("one.pem"),
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(certificates.path(file), save(text));
  const gate = await open(
    certificates.policy("saved", { ca: "saved-ca", crl: "saved.crl", checkClientAddress: false }),
  );
  const answers = await Promise.all(["good", "stranger", "second"].map((name) => dial(gate, name)));
  expect(answers).toEqual(["welcome", "welcome", ""]);
});

test("a CA whose first line is a comment is not trusted", async () => {
  const text = `${certificates.read("ca.pem")}# ${certificates.read("other-ca.pem")}`;
  writeFileSync(certificates.path("disabled.pem"), text);
  const gate = await open(certificates.policy("server", { ca: "disabled", checkClientAddress: false }));
  expect([await dial(gate, "good"), await dial(gate, "stranger")]).toEqual(["welcome", ""]);
});

test("the error for an unusable certificate or key names the file and the cause", () => {
  const cert = certificates.read("rsa.pem");
  const key = certificates.read("rsa.key");
  const encrypted = (type: "pkcs1" | "pkcs8"): string | Buffer =>
    createPrivateKey(key).export({ type, format: "pem", cipher: "aes-128-cbc", passphrase: "secret" });
  const cases: [cert: string | Buffer, key: string | Buffer, message: RegExp][] = [
    [cert, encrypted("pkcs8"), /odd\.key: tls: the private key is encrypted/],
    [cert, encrypted("pkcs1"), /odd\.key: tls: the private key is encrypted/],
    [cert, createPrivateKey(key).export({ type: "pkcs8", format: "der" }), /odd\.key: .* it is binary \(DER/],
    [cert, key.slice(0, 200), /odd\.key: .* it is truncated/],
    [cert, "", /odd\.key: .* it is empty/],
    [cert, cert, /odd\.key: .* it contains a block "CERTIFICATE"/],
    [key, cert, /odd\.pem: .* it contains a block "PRIVATE KEY"/],
    [cert.replaceAll("CERTIFICATE", "CERTIFICATE REQUEST"), key, /odd\.pem: .* "CERTIFICATE REQUEST"/],
    [new X509Certificate(cert).raw, key, /odd\.pem: .* it is binary \(DER/],
    [Buffer.from(cert).toString("base64"), key, /odd\.pem: .* encoded with base64/],
    [certificates.read("ca.pem") + cert, key, /belongs to a later certificate in the file/],
  ];
  for (const [oddCert, oddKey, message] of cases) {
    writeFileSync(certificates.path("odd.pem"), oddCert);
    writeFileSync(certificates.path("odd.key"), oddKey);
    expect(() => certificates.policy("odd")).toThrow(message);
  }
  expect(() => certificates.policy("server", { crl: "ca.pem" })).toThrow("ca.pem: not a revocation list");
});

describe("an outgoing connection with TLS", () => {
  test("outgoing connections keep their pair while the new key has another type", async () => {
    for (const end of ["pem", "key"]) certificates.replace(`dials.${end}`, `rsa.${end}`);
    const policy = certificates.policy("server", { client: "dials" });
    certificates.replace("dials.key", "good.key");
    expect(await dial(await open(clientPolicy()), "good", clientTlsOptions(policy))).toBe("welcome");
  });

  test("outgoing connections obey the previous revocation list while the new one cannot be used", async () => {
    certificates.replace("dials.crl", "one.der");
    const policy = certificates.policy("good", { crl: "dials.crl" });
    writeFileSync(certificates.path("dials.crl"), "rubbish");
    const answerOf = async (server: string): Promise<string> =>
      dial(await open(certificates.policy(server, { checkClientAddress: false })), "good", clientTlsOptions(policy));
    expect([await answerOf("second"), await answerOf("server")]).toEqual(["", "welcome"]);
  });

  test("an outgoing TLS connection checks the alternative names of the server's certificate, not its common name", async () => {
    certificates.certificate("common", { commonName: "127.0.0.1", names: "DNS:elsewhere" });
    const options = clientTlsOptions(certificates.policy("good"));
    expect(await dial(await open(certificates.policy("common", { checkClientAddress: false })), "good", options)).toBe(
      "",
    );
    expect(await dial(await open(clientPolicy()), "good", options)).toBe("welcome");
  });
});

test("a revocation list of 20,000 certificates is read completely, and a truncated one is refused", () => {
  const serials = Array.from({ length: 20_000 }, (_unused, i) =>
    Buffer.from(`7${i.toString(16).padStart(31, "0")}`, "hex"),
  );
  const element = (tag: number, ...parts: Buffer[]): Buffer => {
    const body = Buffer.concat(parts);
    const length = Buffer.alloc(4);
    length.writeUInt32BE(body.length);
    return Buffer.concat([Buffer.from([tag, 0x84]), length, body]);
  };
  const time = element(0x17, Buffer.from("200101000000Z"));
  const entries = serials.map((serial) => element(0x30, element(0x02, serial), time));
  const fields = [element(0x02, Buffer.from([1])), element(0x30), element(0x30), time, element(0x30, ...entries)];
  const list = element(0x30, element(0x30, ...fields), element(0x30, element(0x06)), element(0x03));
  const found = parseRevocationLists(list)[0].serials;
  expect([found.size, found.has(`7${"0".repeat(30)}A`)]).toEqual([20_000, true]);
  for (const end of [0, 1, 30, 5000, list.length - 1])
    expect(() => parseRevocationLists(list.subarray(0, end))).toThrow();
  expect(() => parseRevocationLists(Buffer.from("rubbish"))).toThrow(/not a revocation list/);
});

describe("revocation lists", () => {
  const long = "41".repeat(16);
  const ca = { isCa: true, names: "", purposes: "" };
  const join = (file, ...parts) =>
    writeFileSync(certificates.path(file), parts.map((one) => certificates.read(`${one}.pem`)).join(""));
  beforeAll(() => {
    for (const [name, options] of Object.entries({
      root: { ...ca, ca: "root", serial: "01", keyType: "rsa" },
      middle: { ...ca, ca: "root", serial: "02" },
      twin: { ...ca, ca: "twin", commonName: "middle", keyType: "ed25519" },
      "root-1": { ca: "root", serial: "01" },
      "middle-2": { ca: "middle", serial: "02" },
      "middle-3": { ca: "middle", serial: "03" },
      "middle-long": { ca: "middle", serial: long },
      "root-3": { ca: "root", serial: "03" },
      "root-long": { ca: "root", serial: long },
      "twin-3": { ca: "twin", serial: "03" },
    }))
      certificates.certificate(name, options);
    join("all-cas.pem", "ca", "root", "twin");
    for (const name of ["middle-2", "middle-3", "middle-long"]) join(`${name}.pem`, name, "middle", "root");
    // This CA has the key of `middle`, and another name.
    certificates.certificate("renamed", { ...ca, ca: "root" });
    certificates.replace("renamed.key", "middle.key");
  });

  test.each([
    ["the serial number of a root", "root", "root-1", ["root-1"]],
    ["the serial number of its own CA", "middle", "middle-2", ["middle-2"]],
    ["a serial number that two other CAs have issued", "middle", "middle-3", ["middle-3"]],
    ["a serial number that a CA of the same name has issued", "twin", "twin-3", ["twin-3"]],
    ["a random serial number, and another key of its CA", "twin", "middle-long", ["middle-long"]],
    ["another form of the name of its CA", "renamed", "middle-3", ["middle-3"]],
    ["an intermediate CA", "root", "middle", ["middle-2", "middle-3", "middle-long"]],
  ])("a revocation list with %s counts only for its issuer, in both directions", async (_, issuer, revoked, wanted) => {
    certificates.revocationList("counted", [revoked], issuer);
    const policy = clientPolicy({ ca: "all-cas", crl: "counted.der" });
    const gate = await open(policy);
    const refused = { accepting: [], dialling: [] };
    for (const name of ["root-1", "root-3", "root-long", "middle-2", "middle-3", "middle-long", "twin-3"]) {
      if ((await dial(gate, name)) === "") refused.accepting.push(name);
      const other = await open(certificates.policy(name, { checkClientAddress: false }));
      if ((await dial(other, undefined, clientTlsOptions(policy))) === "") refused.dialling.push(name);
    }
    expect(refused).toEqual({ accepting: wanted, dialling: wanted });
  });
});

test("both ends name the constraint of a CA that refuses a common name with a dot, and their advice works", async () => {
  const ca = "constrained";
  certificates.certificate(ca, { ca, isCa: true, names: "", purposes: "", permittedDomain: "example.com" });
  certificates.certificate("john.doe", { ca });
  certificates.certificate("advised", { ca, commonName: "john.doe", names: "DNS:john.example.com" });
  const gate = await open(clientPolicy({ ca }));
  expect([await dial(gate, "john.doe"), await dial(gate, "advised")]).toEqual(["", "welcome"]);
  const { port } = await open(certificates.policy("john.doe"));
  const [error] = await once(connect({ port, host: "127.0.0.1", ca: certificates.read(`${ca}.pem`) }), "error");
  for (const text of [gate.lines[0].fields["error"], dialFailure(error, "https://h")])
    expect(text).toMatch(/permitted subtree violation.*name constraints.*john\.doe/);
});
