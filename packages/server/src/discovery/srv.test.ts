import { expect, test } from "vitest";
import { clusterFromSrv } from "./srv.ts";

/** @param secure the error code for the records with TLS. */
const find = (name: string, peerUrl: string, secure = "ENODATA"): Promise<string> =>
  clusterFromSrv(
    { domain: "d", serviceName: "", name, peerUrls: [peerUrl] },
    {
      completeNames: (service) => [service],
      resolveSrv: async (service) => {
        if (service.includes("ssl")) throw Object.assign(new Error(secure), { code: secure });
        return ["c.", "a", "b"].map((host) => ({ name: host, port: 1, priority: 0, weight: 0 }));
      },
      // DNS never answers for the name of the first member.
      isSame: async (a, b) =>
        a === "http://a:1" ? await new Promise(() => undefined) : a === "http://b:1" && b === "http://10.0.0.2:1",
    },
  );

test("a member finds itself in SRV records by its address, and gives no other member its name", async () => {
  expect(await find("0", "http://10.0.0.2:1")).toBe("1=http://a:1,0=http://b:1,2=http://c:1");
});

test("a member bootstraps no cluster while DNS gives only a part of the records", async () => {
  await expect(find("m", "http://a:1", "ETIMEOUT")).rejects.toThrow("_etcd-server-ssl._tcp.d: ETIMEOUT");
});

/** Each domain has the answers for the records with and without TLS: an error code, or the name of a member. */
test.each([
  [{ d: ["ENOTFOUND", "a"], "d.lan": ["EREFUSED", "EREFUSED"] }, "m=http://a:1"],
  [{ "d.lan": ["ESERVFAIL", "ETIMEOUT"], d: ["ENODATA", "a"] }, "m=http://a:1"],
  [{ d: ["EREFUSED", "EREFUSED"], "d.lan": ["ENOTFOUND", "a"] }, "m=http://a:1"],
  [{ d: ["ENOTFOUND", "a"], "d.lan": ["b", "ENOTFOUND"] }, "m=http://a:1"],
  [{ d: ["ENOTFOUND", "ENOTFOUND"], "d.lan": ["ETIMEOUT", "a"] }, "_etcd-server-ssl._tcp.d.lan: ETIMEOUT"],
  [{ d: ["ENOTFOUND", "ENOTFOUND"], "d.lan": ["ENODATA", "ENODATA"] }, "DNS has no SRV records"],
])("a member takes all SRV records from one search domain: %j", async (answers, result) => {
  const tools = {
    completeNames: () => Object.keys(answers).map((domain) => `_etcd-server._tcp.${domain}`),
    resolveSrv: async (service) => {
      const answer = answers[service.split("._tcp.")[1]][service.includes("ssl") ? 0 : 1];
      if (answer.startsWith("E")) throw Object.assign(new Error(answer), { code: answer });
      return [{ name: answer, port: 1 }];
    },
    isSame: async () => false,
  };
  const search = { domain: "d", serviceName: "", name: "m", peerUrls: ["http://a:1"] };
  const text = await clusterFromSrv(search, tools).catch(String);
  expect(result.includes("=") ? [text] : text).toContain(result);
});
