import type { LogFields, LogLevel } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { certificateMetrics } from "../metrics/certificates.ts";
import { MetricsWriter } from "../metrics/exposition.ts";
import { CertificateWatch } from "./certificate-watch.ts";

const dayMs = 24 * 3_600_000;
let certificates: Certificates;
beforeAll(() => {
  certificates = new Certificates();
  certificates.createCa("ca", 90);
  certificates.certificate("server", { days: 32 });
  certificates.certificate("renewed", { days: 80 });
});
afterAll(() => certificates.remove());

test("the log warns once a day during the last fifth of a certificate, until its file is replaced", async () => {
  for (const end of ["pem", "key"]) certificates.replace(`own.${end}`, `server.${end}`);
  const lines: { level: LogLevel; message: string; fields: LogFields | undefined }[] = [];
  const logger = {
    log: (level: LogLevel, message: string, fields?: LogFields) => lines.push({ level, message, fields }),
  };
  const clock = new VirtualClock({ startWallMs: Date.now() });
  const watch = new CertificateWatch(clock, logger, { client: certificates.policy("own"), peer: undefined });
  watch.start();
  await clock.advance(25.5 * dayMs);
  expect(lines).toEqual([]);
  await clock.advance(3 * dayMs);
  expect(lines.map(({ level }) => level)).toEqual(["warn", "warn", "warn"]);
  expect(lines[0]?.message).toMatch(/expires soon; replace the file/);
  expect(lines[0]?.fields).toMatchObject({ file: certificates.path("own.pem"), subject: "CN=server" });
  await clock.advance(3.6 * dayMs);
  expect(lines.at(-1)).toMatchObject({ level: "error", message: expect.stringMatching(/has expired/) });
  for (const end of ["pem", "key"]) certificates.replace(`own.${end}`, `renewed.${end}`);
  lines.length = 0;
  await clock.advance(10 * dayMs);
  expect(lines).toEqual([]);
  watch.stop();
});

test("a gauge shows the expiry of each certificate once per file and side", () => {
  const policy = certificates.policy("server");
  const watch = new CertificateWatch(new VirtualClock(), { log: () => undefined }, { client: policy, peer: policy });
  const w = new MetricsWriter();
  certificateMetrics(w, watch);
  const samples = w
    .text()
    .split("\n")
    .filter((line) => line.startsWith("quorate_tls_certificate_expiry"));
  expect(samples.length).toBe(4);
  expect(new Set(samples).size).toBe(4);
  const [, seconds = ""] = /file="[^"]*server.pem",.*subject="CN=server"\} (\S+)/.exec(samples.join("\n")) ?? [];
  expect(w.text()).toMatch(/^quorate_tls_certificate_lifetime_seconds.*CN=server"\} 2.7648e\+06$/m);
  expect(Math.abs(Number(seconds) * 1000 - Date.now() - 32 * dayMs)).toBeLessThan(3_600_000);
});

test("the checksum of the revocations depends on their content, and not on their order", () => {
  const sums = [[], ["a", "b"], ["b", "a"], ["a", "c"]].map((revocations) => {
    const w = new MetricsWriter();
    const ring = { generations: () => [], revocations: () => revocations };
    certificateMetrics(w, new CertificateWatch(new VirtualClock(), { log: () => undefined }, {}, ring));
    return /^quorate_cluster_key_revocations_checksum (\S+)/m.exec(w.text())[1];
  });
  expect(sums.map((sum) => sums.indexOf(sum))).toEqual([0, 1, 1, 3]);
});

test("the log and the metrics name a certificate with an empty subject by its alternative names", () => {
  certificates.certificate("unnamed", { subject: "", names: "DNS:m1.test", days: 1, ageDays: 89 });
  const subjects = [];
  const logger = { log: (_level, _message, fields) => subjects.push(fields.subject) };
  const clock = new VirtualClock({ startWallMs: Date.now() });
  const watch = new CertificateWatch(clock, logger, { client: certificates.policy("unnamed") });
  watch.start();
  watch.stop();
  expect(subjects).toEqual(["DNS:m1.test"]);
  const w = new MetricsWriter();
  certificateMetrics(w, watch);
  expect(w.text()).toContain('subject="DNS:m1.test"');
});
