import { expect, test } from "vitest";
import { flagOf } from "./rule-context.ts";
import { Metrics } from "./metrics.ts";
import { selfSigned } from "./testing/certificate.ts";
import { certificateUntil, dayMs, examined, nowMs, quorate } from "./testing/cluster-facts.ts";
import { expectFindings } from "./testing/findings.ts";

async function check(_, facts, findings) {
  expectFindings((await examined(facts)).report.findings, findings);
}

const running = (release) => ({ ...quorate, metrics: { [`quorate_version_info{version="${release}"}`]: 1 } });
const versions = (...evidence) => [{ name: "warning different-versions", evidence, steps: ["Finish the upgrade…"] }];

test.each([
  ["minor versions of etcd differ", { m1: { version: "3.5.1" } }, versions("m2, m3: etcd 3.6.1", "m1: etcd 3.5.1")],
  ["patches of etcd differ", { m3: { version: "3.6.2" } }, versions("m1, m2: etcd 3.6.1", "m3: etcd 3.6.2")],
  ["Quorate may tell another patch than etcd", { m3: { ...quorate, version: "3.6.99" } }, []],
  [
    "Quorate tells another minor version than etcd",
    { m3: { ...quorate, version: "3.5.1" } },
    versions("m1, m2: etcd 3.6.1", "m3: Quorate as etcd 3.5.1"),
  ],
  ["all members run one release", { all: running("0.13.0") }, []],
  [
    "the releases of Quorate differ",
    { all: running("0.13.0"), m3: running("0.12.0") },
    versions("m1, m2: Quorate 0.13.0 as etcd 3.6.1", "m3: Quorate 0.12.0 as etcd 3.6.1"),
  ],
  [
    "a release is too old for another one",
    { all: running("0.13.0"), m3: running("0.11.0") },
    [{ name: "warning different-versions", steps: ["Take all members to Quorate 0.12.0 first…"] }],
  ],
])("versions: %s", check);

const inDays = (days, moreMs = 0) => nowMs + days * dayMs + moreMs;
const replace = "Replace the files of the certificate and its key…";
const expiring = (time) => ({
  name: "warning certificate-expiring m2",
  title: `a certificate of m2 expires within ${time}`,
});
const ofOneDay = (hoursLeft) => ({
  metrics: {
    'quorate_tls_certificate_expiry_timestamp_seconds{file="/m.pem"}': nowMs / 1000 + hoursLeft * 3600,
    'quorate_tls_certificate_lifetime_seconds{file="/m.pem"}': 86_400,
  },
});
const ending = selfSigned(inDays(5));
const lasting = selfSigned(inDays(300));

test.each([
  ["30 days are enough", { m2: { certificateEndMs: inDays(30) } }, []],
  [
    "one second less than 30 days is a warning",
    { m2: { certificateEndMs: inDays(30, -1000) } },
    [
      {
        ...expiring("30 days"),
        evidence: ["http://m2:2379: valid until 2030-01-30T23:59:59.000Z"],
        steps: [`on m2: ${replace}`],
      },
    ],
  ],
  ["the last second is a warning", { m2: { certificateEndMs: nowMs + 1000 } }, [expiring("1 hour")]],
  ["a certificate of 24 hours is fine with 5 hours left", { m2: ofOneDay(5) }, []],
  ["a certificate of 24 hours is a warning with 4 hours left", { m2: ofOneDay(4) }, [expiring("4 hours")]],
  [
    "the end itself is critical",
    { m2: { certificateEndMs: nowMs } },
    [{ name: "critical certificate-expired m2", steps: [`on m2: ${replace}`] }],
  ],
  [
    "the first end among a member's ports and files gives the time",
    {
      m2: {
        certificateEndMs: inDays(90),
        peerCertificateEndMs: inDays(20),
        metrics: {
          'quorate_tls_certificate_expiry_timestamp_seconds{file="/ca.pem",subject="CN=ca"}': inDays(3) / 1000,
        },
      },
    },
    [
      {
        ...expiring("3 days"),
        evidence: ["http://m2:2380: valid until 2030-01-21…", "/ca.pem (CN=ca): valid until 2030-01-04…"],
      },
    ],
  ],
  [
    "an expired certificate explains a silent endpoint",
    { given: ["https://m9:2379"], strangers: { "https://m9:2379": { certificate: certificateUntil(inDays(-1)) } } },
    ["critical no-answer", { name: "critical certificate-expired https://m9:2379", steps: [replace] }],
  ],
  [
    "the client's own certificate ends",
    { tls: ending },
    [
      {
        name: "warning certificate-expiring this client",
        evidence: ["--cert: valid until 2030-01-06…"],
        steps: [replace],
      },
    ],
  ],
  ["the client's renewed certificate counts", { tls: { ...ending, renewed: () => lasting } }, []],
  ["a client without a certificate is fine", { tls: { ca: ending.cert } }, []],
])("certificates: %s", check);

const secure = "--listen-client-urls=https://m1:2379";
const securePeer = "--listen-peer-urls=https://m1:2380";
const clientFlags = [
  "--client-cert-auth",
  "--trusted-ca-file=f",
  "--client-crl-file=f",
  "--client-cert-allowed-hostname=h",
];
const peerFlags = [
  "--peer-client-cert-auth",
  "--peer-trusted-ca-file=f",
  "--peer-crl-file=f",
  "--peer-cert-allowed-cn=n",
  "--peer-cert-allowed-hostname=h",
];
const all = (flags, why) => flags.map((flag) => `${flag.split("=")[0]}: ${why}`);

test.each([
  ["the advertised client URL has no TLS", clientFlags, all(clientFlags, "http://m1:2379 has no TLS")],
  ["the advertised peer URL has no TLS", peerFlags, all(peerFlags, "http://m1:2380 has no TLS")],
  ["both ports listen with TLS", [secure, securePeer, ...clientFlags, ...peerFlags], []],
  ["the flags are off or empty", ["--client-cert-auth=false", "--trusted-ca-file="], []],
  [
    "clients get an automatic certificate",
    [secure, "--auto-tls", ...clientFlags],
    all(clientFlags, "--auto-tls accepts everyone"),
  ],
  [
    "peers get an automatic certificate",
    [securePeer, "--peer-auto-tls", ...peerFlags],
    all(peerFlags, "--peer-auto-tls accepts everyone"),
  ],
  ["a file replaces the automatic certificate", [secure, "--auto-tls", "--cert-file=f", ...clientFlags], []],
  ["the automatic certificate is for the other port", [secure, "--peer-auto-tls", ...clientFlags], []],
  [
    "the member asks for no certificate",
    [secure, "--client-crl-file=f"],
    ["--client-crl-file: the member asks for no certificate"],
  ],
  ["a CA alone asks for a certificate", [secure, "--client-crl-file=f", "--trusted-ca-file=f"], []],
  [
    "a second port has no TLS",
    [`${secure},http://10.0.0.1:1,http://localhost.example:1`, ...clientFlags],
    all(clientFlags.slice(0, 2), "http://10.0.0.1:1, http://localhost.example:1 need no certificate"),
  ],
  [
    "only local ports have no TLS",
    [`${secure},http://127.0.0.1:1,http://localhost:1,http://[::1]:1`, ...clientFlags],
    [],
  ],
])("TLS flags of etcd, when %s", async (_, args, evidence) => {
  const finding = { name: "warning tls-not-enforced m1", evidence, steps: ["on m1: Use only https:// URLs…"] };
  await check("", { m1: { args } }, evidence.length === 0 ? [] : [finding]);
});

test("doctor names an open member next to a protected one", async () => {
  const ports = (client, peer) => ({
    metrics: { [`quorate_ports_info{client_port="${client}",peer_port="${peer}"}`]: 1 },
  });
  const closed = ports("clients", "members");
  const open = ports("everyone", "everyone");
  await check("", { m1: closed, m2: closed, m3: open }, [{ name: "warning peer-port-weaker" }]);
});

test("doctor names the member that cannot use its changed TLS files", async () => {
  const [m1, m2] = [1, 0].map((value) => ({ metrics: { quorate_tls_files_refused: value } }));
  await check("", { m1, m2 }, [{ name: "warning tls-files-refused m1" }]);
});

test("Quorate's own message on TLS flags replaces the guess from its command line", async () => {
  const m1 = { args: clientFlags, metrics: { 'quorate_tls_flag_not_enforced{message="it is open"}': 1 } };
  await check("", { m1 }, [{ name: "warning tls-not-enforced m1", evidence: ["it is open"] }]);
});

test.each([
  [["--name=a"], "a"],
  [["etcd", "-name", "a"], "a"],
  [["--name=a", "--name", "b"], "b"],
  [["--name=a=b\nc", "d"], "a=b\nc"],
  [["--name="], ""],
  [["--name"], "true"],
  [["--name", "--other"], "true"],
  [["--other", "name", "a"], undefined],
  [["--names=a", "--host-name=a", "---name=a"], undefined],
  [[], undefined],
])("the command line %j gives the flag name the value %j", (args, value) => {
  expect(flagOf({ args }, "name")).toBe(value);
});

const holder = 'quorate_memory_account_largest_holder_ratio{account="watches",remote="10.0.0.7:5"} 0.97';
const filled = { m2: { view: { metrics: new Metrics(holder) } } };

test.each([
  [
    "one that stays nearly full names its largest holder",
    filled,
    [
      {
        name: "warning account-nearly-full m2",
        evidence: ["watches: the connection from 10.0.0.7:5 holds 97 %"],
        steps: ["$ ctl(m1,m2,m3) top", "Restart…"],
      },
    ],
  ],
  ["a burst is no finding", [{}, {}, filled], []],
])("memory budgets: %s", check);

const storing = (stored, flag) => ({
  size: 1,
  m1: { peerUrls: [stored], args: flag === undefined ? [] : [`--initial-advertise-peer-urls=${flag}`] },
});

test.each([
  [
    "the flag names another URL",
    storing("http://localhost:2380", "http://m1:2380"),
    [{ name: "warning peer-url-default m1" }],
  ],
  ["the flag names the same address", storing("http://localhost:2380", "http://127.0.0.1:2380"), []],
  ["there is no flag", storing("http://localhost:2380", undefined), []],
  ["the URL of the flag is stored", storing("http://m1:2380", "http://m1:2380"), []],
])("etcd's default peer URL: %s", check);
