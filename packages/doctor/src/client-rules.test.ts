import { test } from "vitest";
import { dayMs, examined, nowMs, quorate } from "./testing/cluster-facts.ts";
import { expectFindings } from "./testing/findings.ts";

const vault = { client: "user vault", user: "vault", address: "10.0.0.7", kind: "permission", cause: "it lacks x" };
const refusing = (count, agoMs = 0, more = {}) => ({ refusedClients: [{ ...vault, count, agoMs, ...more }] });
const shown = (days) => ({
  expiringCertificates: [{ user: "vault", address: "10.0.0.7", endMs: nowMs + days * dayMs }],
});
const metric = (soon) => ({
  metrics: { [`quorate_client_certificate_expiry_timestamp_seconds{soon="${soon}"}`]: nowMs / 1000 + 3600 },
});

test.each([
  ["four refusals are no finding", { m1: refusing(4) }, []],
  [
    "the refusals of different clients do not add up",
    { m1: refusing(4), m2: refusing(4, 0, { client: "user web" }) },
    [],
  ],
  [
    "the refusals at all members add up",
    { m1: refusing(3, 9000), m2: refusing(2, 1500) },
    [
      {
        name: "warning client-refused user vault",
        title: "user vault was refused 5 times",
        evidence: ["last at m2 2s ago, from 10.0.0.7: it lacks x", "last at m1 9s ago…"],
      },
    ],
  ],
  [
    "a refused handshake needs new credentials",
    { m1: refusing(5, 0, { client: "10.0.0.7", kind: "certificate" }) },
    [{ name: "warning client-refused 10.0.0.7", steps: ["Give the program there valid credentials…"] }],
  ],
  [
    "a user has one finding, with its earliest end",
    { m1: { ...shown(9), ...metric(true) }, m2: shown(2) },
    [
      {
        name: "warning user-certificate-expiring vault",
        title: 'a certificate of the user "vault" expires within 2 days',
      },
    ],
  ],
  ["without the names, the metric tells of an end", { m1: metric(true) }, ["warning user-certificate-expiring"]],
  ["a fresh certificate is no finding", { m1: metric(false) }, []],
])("doctor and clients: %s", async (_, facts, findings) => {
  const { report } = await examined({ all: quorate, ...facts });
  expectFindings(report.findings, findings);
});
