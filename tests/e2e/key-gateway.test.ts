/** The credentials of a cluster key at the JSON gateway, while authentication is on. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { WebSocket } from "ws";
import { realBinary, Scope } from "../support/index.ts";
import { KeyCluster, secured } from "./support/key-cluster.ts";
import { blocksOf } from "./support/machines.ts";

const scope = new Scope();
afterAll(() => scope.close());
let cluster: KeyCluster;
let url: string;

const app = "app-credentials";
const page = "-H 'Origin: https://example.com'";
const greeting = { key: btoa("app/greeting") };

const curlLine = (folder, path, body, flags = "") =>
  `curl -sS --cacert ${folder}/ca.pem --cert ${folder}/cert.pem --key ${folder}/key.pem ${flags} ${url}${path} -d '${JSON.stringify(body)}'`;
const curl = (...request) => cluster.run(curlLine(...request));

async function watch(options = {}) {
  const [ca, cert, key] = ["ca", "cert", "key"].map((name) => readFileSync(join(cluster.folder, app, `${name}.pem`)));
  const socket = new WebSocket(`${url}/v3/watch`, { ca, cert, key, ...options });
  scope.defer(async () => socket.terminate());
  await once(socket, "open");
  socket.send(JSON.stringify({ create_request: greeting }));
  return { socket, answer: String((await once(socket, "message"))[0]) };
}

describe.skipIf(realBinary("curl") === undefined)("the JSON gateway with a cluster key", { timeout: 120_000 }, () => {
  beforeAll(async () => {
    cluster = await KeyCluster.found(scope, ["quorate"], ["--enable-v2", "--cors=https://example.com"]);
    url = secured(cluster.servers.endpoints[0]);
    await cluster.run(`
      issue="quorateutl cluster-key issue cluster.pem"
      $issue --user app --out ${app}; $issue --user root --out root; $issue --user stranger --out stranger; $issue --out proxy
      export ETCDCTL_CLUSTER_KEY=cluster.pem
      quoratectl user add root --no-password; quoratectl user add app:secret; quoratectl role add app
      quoratectl role grant-permission app readwrite app/ --prefix; quoratectl user grant-role app app
      quoratectl put app/greeting hello; quoratectl auth enable`);
  }, 180_000);

  test("the guide's curl command reads a key with credentials alone", async () => {
    const [command] = blocksOf("other-clients.md", "curl and Patroni");
    expect(await cluster.run(command.replace("https://10.0.0.1:2379", url))).toContain(btoa("hello"));
  });

  test.each(["--http1.1", "--http2"])("credentials have their user's rights and no others, with %s", async (http) => {
    expect(await curl(app, "/v3/kv/put", { key: btoa("app/new") }, http)).toContain('"revision"');
    expect(await curl(app, "/v3/kv/put", { key: btoa("other") }, http)).toContain("permission denied");
    expect(await curl(app, "/v3/auth/user/list", {}, http)).toContain("permission denied");
    expect(await curl("root", "/v3/auth/user/list", {}, http)).toContain('["app","root"]');
    expect(await curl("stranger", "/v3/kv/range", greeting, http)).toContain("permission denied");
    expect(await curl("proxy", "/v3/kv/range", greeting, http)).toContain("user name is empty");
    expect(await curl("root", "/v3/kv/range", greeting, `${http} ${page}`)).toContain("user name is empty");
  });

  test("a token replaces the user of the certificate, also for a web page", async () => {
    const { token } = JSON.parse(
      await curl("root", "/v3/auth/authenticate", { name: "app", password: "secret" }, page),
    );
    const login = `-H 'Authorization: ${token}'`;
    expect(await curl("root", "/v3/kv/range", greeting, `${login} ${page}`)).toContain(btoa("hello"));
    expect(await curl("root", "/v3/auth/user/list", {}, login)).toContain("permission denied");
    expect(await curl("root", "/v3/kv/range", greeting, "-H 'Authorization: wrong'")).toContain("invalid auth token");
  });

  test("a web page cannot change members through API version 2 with the certificate of root", async () => {
    const status = (flags) => curl("root", "/v2/members/1234", {}, `-X DELETE -o /dev/null -w '%{http_code}' ${flags}`);
    expect([await status(""), await status(page)]).toEqual(["404", "401"]);
  });

  test("a WebSocket of a web page gets no rights from the certificate", async () => {
    expect((await watch({ origin: "https://example.com" })).answer).toContain("user name is empty");
  });

  test("a revocation closes the user's WebSocket, and refuses new requests", async () => {
    const { socket, answer } = await watch();
    expect(JSON.parse(answer).result).toEqual({ header: expect.anything(), created: true });
    const closed = once(socket, "close");
    await cluster.run("quorateutl cluster-key revoke cluster.pem --user app");
    await cluster.distribute();
    await closed;
    const { code, stdout } = await cluster.attempt(curlLine(app, "/v3/kv/range", greeting));
    expect([code === 0, stdout]).toEqual([false, ""]);
  });
});
