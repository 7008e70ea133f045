/** Follows the advice of `member status` and doctor, as a terminal of 80 columns shows it. */
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { afterEach, describe, expect, onTestFinished, test } from "vitest";
import { ctl, freePort, ownBinary, realBinary, Scope, ServerCluster, waitFor } from "../support/index.ts";
import { canPlayMachines, Machines } from "./support/machines.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const polling = { timeout: 30_000, interval: 500 };
const script = canPlayMachines ? realBinary("script") : undefined;

/** Returns the command that begins with these words, with its further lines. */
const commandIn = (text: string, start: string): string =>
  new RegExp(`^ +(${start}(?:.*\\\\\\n)*.*)|\`(${start}[^\`]*)\``, "m").exec(text)?.slice(1).join("") ?? "false";

describe("the advice of the status", { timeout: 180_000 }, () => {
  test.skipIf(script === undefined)("its steps for the unit replace a dead machine at another address", async () => {
    const rpc = await Machines.found(scope, 500, undefined, `QUORATE_STARTED_FILE=${scope.dir("unit")}/started\n`);
    const inTerminal = async (line: string): Promise<string> => {
      const { stdout } = await rpc.attempt(`${script} -qc 'stty cols 80; quoratectl ${line}' /dev/null </dev/null`);
      const text = stdout.replaceAll("\r", "");
      // A single word cannot be wrapped, and the paths of a test are long.
      expect(text.split("\n").filter((one) => one.length > 80 && /\S +[^\s\\]/.test(one))).toEqual([]);
      return text;
    };
    await rpc.run("quoratectl member status --wait 1m && quoratectl put a kept");
    await rpc.process("m3").kill();
    rmSync(rpc.translate("/var/lib/quorate/data", "m3"), { recursive: true });
    await expect.poll(() => rpc.run("quoratectl member status"), polling).toMatch(/^DEGRADED.*m3 is unreachable/);
    const status = await inTerminal("member status");
    const doctor = await inTerminal("doctor");
    for (const text of [status, doctor]) expect(text).not.toContain("quorate start");
    expect(commandIn(doctor, "printf").split(/\s+\\?\s*/)).toEqual(commandIn(status, "printf").split(/\s+\\?\s*/));
    expect(status).toContain("systemctl enable --now quorate");
    expect(status).toMatch(/keeps\s+trying\s+if\s+this\s+command\s+times\s+out/);

    // The test's machines share an address range and a key file, and have no user quorate.
    mkdirSync(rpc.translate("/etc/quorate", "m4"), { recursive: true });
    const urls = "ETCD_LISTEN_PEER_URLS=https://10.0.0.4:2380\nETCD_LISTEN_CLIENT_URLS=https://10.0.0.4:2379\n";
    writeFileSync(rpc.translate("/etc/quorate/member.env", "m4"), rpc.translate(urls, "m4"));
    expect(commandIn(status, "install -D")).toMatch(/-o quorate\s[^]*cluster\.pem[\s\\]+\/\S+\/cluster\.pem$/);
    writeFileSync(
      rpc.translate("/etc/quorate/paste", "m4"),
      commandIn(status, "printf").replace("/etc/quorate", rpc.translate("/etc/quorate", "m4")),
    );
    await rpc.run("sh /etc/quorate/paste\nsystemctl start --no-block quorate", "m4");

    const waiting = /A new machine at https:..127.0.0.4:\d+ waits to replace it, until m3 .* 5m0s \(replace-after\)/;
    await expect.poll(() => rpc.run("quoratectl member status"), polling).toMatch(waiting);
    expect((await rpc.attempt("quoratectl doctor")).stdout).toMatch(waiting);
    const [, ending = ""] = (await inTerminal("member status")).split(/ends\s+that\s+wait/);
    await rpc.run(commandIn(ending, "quoratectl"));
    await rpc.run("systemctl start quorate", "m4");
    await rpc.healthy();
    await rpc.expectValue("a", "kept", ["m4"]);

    await rpc.run("systemctl stop quorate\nrm -r /var/lib/quorate/data\nsystemctl start quorate", "m2");
    await rpc.expectValue("a", "kept", ["m2"]);
    await rpc.run("quoratectl member status --wait 1m");
    const history = await inTerminal("member history");
    expect(history).toMatch(/remove m2\n +reason: +its data was lost[^]*add m2=[^]*promote m2/);
    expect(history).not.toMatch(/\b[0-9a-f]{14,16}\b/);
  });

  test("a member whose peer port is closed keeps the status DEGRADED until that port opens", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate" });
    const run = (line: string) =>
      ctl(line.split(" "), { program: ownBinary("quoratectl"), endpoints: [cluster.endpoints[0]], timeoutMs: 90_000 });
    const m4 = await cluster.join();
    const hidden = await freePort();
    m4.flags.push(`--listen-peer-urls=http://127.0.0.1:${hidden}`);
    await waitFor("the addition", async () => (await run(`member add m4 --peer-urls=${m4.peerUrl}`)).code === 0);
    m4.start();
    const cause = /the leader cannot call it at http:\S+ \(.*ECONNREFUSED/;
    await expect.poll(async () => (await run("member status")).stdout, polling).toMatch(cause);

    // By now, m4 may serve clients.
    expect(await run("member status --wait 8s")).toMatchObject({ code: 1, stderr: expect.stringMatching(cause) });
    const { stdout } = await run("member status");
    expect(stdout).toMatch(/^DEGRADED: .*m4 waits for its vote[^]*open that port/);
    expect(await run("doctor")).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/vote-waits[^]*open that port/),
    });
    expect((await run("member status --can-stop m2")).code).toBe(0);

    const port = createServer((socket) => {
      const member = connect(hidden, "127.0.0.1");
      for (const one of [socket, member]) one.on("error", () => [socket, member].forEach((end) => end.destroy()));
      socket.pipe(member).pipe(socket);
    });
    onTestFinished(() => void port.close());
    await once(port.listen(Number(new URL(m4.peerUrl).port), "127.0.0.1"), "listening");
    expect((await run("member status --wait 1m")).stdout).toMatch(/caught up: m1, m2, m3, m4\.\n$/);
  });
});
