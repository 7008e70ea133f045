import { expect, test } from "vitest";
import { clusterFromSrv } from "./srv.ts";

/** @param secure the error code for the records with TLS. */
const find = (name: string, peerUrl: string, secure = "ENODATA"): Promise<string> =>
  clusterFromSrv(
    { domain: "d", serviceName: "", name, peerUrls: [peerUrl] },
    {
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
