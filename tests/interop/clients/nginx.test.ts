/** etcd's Go clients behind nginx, which opens a new connection to the member for each call. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { scopeOfTest } from "../../library/support.ts";
import { ctlOk, freePort, pause, realBinary, waitFor } from "../../support/index.ts";
import { cuttableCluster, haveClients, steadyClients } from "./steady-clients.ts";

const nginx = realBinary("nginx");

async function startNginx(clientUrl) {
  const folder = scopeOfTest().dir("nginx");
  const address = `127.0.0.1:${await freePort()}`;
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${folder};`);
  writeFileSync(
    join(folder, "nginx.conf"),
    `daemon off; master_process off; pid ${folder}/pid; events {}
    http {
      access_log off; ${temporary.join(" ")}
      server { listen ${address} http2; location / { grpc_pass ${new URL(clientUrl).host}; grpc_read_timeout 1h; } }
    }`,
  );
  scopeOfTest().spawn({ name: "nginx", command: nginx, args: ["-e", "stderr", "-c", join(folder, "nginx.conf")] });
  await waitFor("nginx", () => ctlOk(["endpoint", "status"], { endpoints: [address] }));
  return address;
}

test.runIf(haveClients && nginx !== undefined)(
  "clients with a password keep their watches through 30 s without a quorum",
  { timeout: 120_000 },
  async () => {
    const { leader, follower, other } = await cuttableCluster();
    const endpoints = [await startNginx(follower.clientUrl)];
    for (const words of ["user add root:pw", "auth enable"]) await ctlOk(words.split(" "), { endpoints });
    const { failures } = await steadyClients(endpoints, { flags: ["-user=root:pw", "-interval=1s", "-ttl=120"] });
    await Promise.all([leader.kill(), other.kill()]);
    await pause(30_000);
    other.start();
    await follower.process.waitForOutput(/serving clients again/);
    await pause(2000);
    expect((await failures()).filter((text) => !/ (put|get): /.test(text))).toEqual([]);
    await pause(2000);
    expect(await failures()).toEqual([]);
  },
);
