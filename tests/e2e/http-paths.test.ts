import { request } from "node:http";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freePorts, Scope, ServerCluster, serverCommand, type ServerMember } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const etcd = "etcd-3.6";
const methods = ["GET", "HEAD", "OPTIONS", "POST", "PUT", "DELETE", "PATCH"] as const;
const paths = [
  ...["/", "/nothing", "/version", "/version/", "/metrics", "/metrics/", "/debug/vars", "/debug/pprof/", "/config"],
  ...["/health", "/health/", "/health?serializable=true", "/v2/members", "/v2/keys", "/members", "/raft"],
  ...["/livez", "/livez/", "/livez/serializable_read", "/livez/nothing", "/livez?verbose"],
  ...["/readyz", "/readyz/", "/readyz/data_corruption", "/readyz/non_learner", "/readyz/nothing"],
] as const;
/** Headers that are compared. */
const compared = [
  "allow",
  "content-type",
  "x-content-type-options",
  "access-control-allow-methods",
  "location",
] as const;
/** The responses of these paths differ between processes. */
const differing = /^\/(?:metrics|debug\/vars|version)$/;

interface Server {
  readonly member: ServerMember;
  readonly metricsUrl: string;
}

async function start(program: string): Promise<Server> {
  const [port] = await freePorts(1);
  const metricsUrl = `http://127.0.0.1:${port}`;
  const cluster = await ServerCluster.start(scope, {
    program,
    members: 1,
    flags: [`--listen-metrics-urls=${metricsUrl}`, "--cors=*"],
  });
  return { member: cluster.members[0] as ServerMember, metricsUrl };
}

/**
 * Returns the response to a request as text: status, compared headers, and the body unless it differs between
 * processes.
 */
function answerOf(url: string, method: string, path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const asked = request(url + path, { method, agent: false }, (response) => {
      let body = "";
      response.setEncoding("utf8").on("data", (text: string) => {
        body += text;
      });
      response.on("end", () => {
        const headers = compared.flatMap((name) =>
          response.headers[name] === undefined ? [] : [response.headers[name]],
        );
        const text = response.statusCode === 200 && differing.test(path) ? "" : body;
        resolve([`${method} ${path}: ${response.statusCode}`, ...headers, JSON.stringify(text)].join(" | "));
      });
    });
    asked.on("error", reject).end();
  });
}

async function table(url: string): Promise<string[]> {
  const lines: string[] = [];
  for (const path of paths) for (const method of methods) lines.push(await answerOf(url, method, path));
  return lines;
}

describe.skipIf(serverCommand(etcd) === undefined)("every method on every path over HTTP/1.1", () => {
  let real: Server;
  let ours: Server;
  beforeAll(async () => {
    [real, ours] = await Promise.all([start(etcd), start("quorate")]);
  });

  test("the client port answers all HTTP methods and paths like etcd 3.6", async () => {
    expect(await table(ours.member.clientUrl)).toEqual(await table(real.member.clientUrl));
  });

  test("the metrics port answers all HTTP methods and paths like etcd 3.6", async () => {
    expect(await table(ours.metricsUrl)).toEqual(await table(real.metricsUrl));
  });

  test("/debug/vars has the same variables and the same fields of the Raft status as etcd 3.6", async () => {
    const variables = async ({ member }: Server): Promise<Record<string, object>> =>
      (await (await fetch(`${member.clientUrl}/debug/vars`)).json()) as Record<string, object>;
    const theirs = await variables(real);
    const own = await variables(ours);
    expect(Object.keys(own)).toEqual(Object.keys(theirs));
    expect(Object.keys(own["raft.status"] ?? {})).toEqual(Object.keys(theirs["raft.status"] ?? {}));
    expect(Object.keys(theirs["memstats"] ?? {})).toEqual(expect.arrayContaining(Object.keys(own["memstats"] ?? {})));
  });
});
