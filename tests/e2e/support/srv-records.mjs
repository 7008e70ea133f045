// Loaded with --import. Answers queries for SRV records from the variable SRV_RECORDS, so that no test asks real DNS.
import dns from "node:dns/promises";
import { syncBuiltinESMExports } from "node:module";

const records = new Map(
  Object.entries(/** @type {Record<string, number[]>} */ (JSON.parse(process.env["SRV_RECORDS"] ?? "{}"))),
);
dns.resolveSrv = (name) => {
  const ports = records.get(name);
  if (ports === undefined) return Promise.reject(Object.assign(new Error("querySrv"), { code: "ENOTFOUND" }));
  return Promise.resolve(ports.map((port) => ({ name: "127.0.0.1", port, priority: 0, weight: 0 })));
};
syncBuiltinESMExports();
