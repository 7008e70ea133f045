/** A member tells a browser from a library, also where both send the same `Host` and `Origin`. */
import { spawnSync } from "node:child_process";
import { chromium } from "playwright-core";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { runProgram, ServerCluster } from "../support/index.ts";
import { hasBrowser } from "./support.ts";

const python = "/usr/bin/python3";
const hasWebSocketClient = spawnSync(python, ["-c", "import websocket"]).status === 0;
const startMember = async () =>
  (await ServerCluster.start(scopeOfTest(), { program: "quorate", members: 1 })).members[0];

test.runIf(hasBrowser)("after DNS rebinding, a page neither reads the peer port nor opens a watch", async () => {
  const { peerUrl, clientUrl } = await startMember();
  const executablePath = spawnSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).stdout.trim();
  const browser = await chromium.launch({ executablePath, args: ["--host-resolver-rules=MAP page.test 127.0.0.1"] });
  scopeOfTest().defer(() => browser.close());
  const page = await browser.newPage();
  expect((await page.goto(`${peerUrl}/members`)).status()).toBe(200);

  // Any document at this name has the origin that the foreign page has after the rebinding.
  await page.goto(`${peerUrl.replace("127.0.0.1", "page.test")}/version`);
  const statusWith = (headers) => page.evaluate(async (init) => (await fetch("/members", init)).status, { headers });
  expect([await statusWith({}), await statusWith({ "accept-language": "", "user-agent": "" })]).toEqual([403, 403]);

  await page.goto(`${clientUrl.replace("127.0.0.1", "page.test")}/version`);
  const firstEvent = await page.evaluate(() => {
    const socket = new WebSocket("/v3/watch");
    return new Promise((resolve) => {
      for (const event of ["open", "close"]) socket.addEventListener(event, () => resolve(event));
    });
  });
  expect(firstEvent).toBe("close");
});

test.runIf(hasWebSocketClient).for([
  ["at a service name", "host='etcd.svc:2379', origin='http://etcd.svc:2379'"],
  ["behind a proxy that sets its own Host", "origin='http://proxy.test'"],
])("Python's websocket-client watches %s", async ([, options]) => {
  const url = `${(await startMember()).clientUrl.replace("http", "ws")}/v3/watch`;
  const script = `import websocket
socket = websocket.create_connection('${url}', ${options})
socket.send('{"create_request": {"key": "YQ=="}}')
print(socket.recv())`;
  const { stdout, stderr } = await runProgram(python, ["-c", script]);
  expect(stdout, stderr).toContain('"created":true');
});
