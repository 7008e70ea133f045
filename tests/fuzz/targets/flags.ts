/** The configuration file, the command line and the variables of the server. */
import { type SeededRandom, utf8Decode, utf8Encode } from "@quorate/base";
import { load } from "@quorate/config/testing";
import { serverFlags, variableOf } from "@quorate/config";
import { oddValues } from "../engine/json.ts";
import { pick } from "../engine/mutate.ts";
import type { Target } from "../engine/target.ts";

const file = "/etc/quorate.yaml";

const yaml = `name: n1
data-dir: /var/lib/etcd
listen-client-urls: http://127.0.0.1:2379,https://127.0.0.1:2380
advertise-client-urls: http://127.0.0.1:2379
heartbeat-interval: 100
auto-compaction-retention: "1h30m"
client-transport-security: {auto-tls: true, cert-file: &a x}
feature-gates: InitialCorruptCheck=true
cors: [a, b]
quota-backend-bytes: 0x10
`;

const values: readonly string[] = [
  ...oddValues,
  ...["1", "50000", "1ns", "1.5h", "2562048h", "-1s", "periodic", "revision", "existing", "TLS1.3", "a=true", file],
  ...["https://a:1", "http://0.0.0.0:1", "unix://a:1", "default=http://localhost:2380", "&b [*b]", "!!set {a}"],
];
const sections = ["client-transport-security", "peer-transport-security", "socket-options", "discovery-config"];
const sectionKeys = ["cert-file", "key-file", "auto-tls", "allowed-cn", "client-cert-auth", "reuse-port", "endpoints"];

/** Adds or replaces a line. `format` gets a flag that exists, and a value that may be wrong. */
function withFlag(
  input: Uint8Array,
  random: SeededRandom,
  format: (name: string, value: string) => string,
): Uint8Array {
  const lines = random.below(8) === 0 ? [] : utf8Decode(input).split("\n", 20);
  const { name, fallback, choices = ["true"] } = pick(serverFlags, random);
  const line = format(name, pick(random.below(3) === 0 ? [fallback, ...choices] : values, random));
  return utf8Encode(lines.toSpliced(random.below(lines.length + 1), random.below(2), line).join("\n"));
}

export const configFile: Target = {
  name: "config-file",
  words: [": ", "\n- ", "&a ", "*a", "<<: ", "!!binary ", "? ", "{", "}", "|\n ", "ns", "wal-dir", "log-level"],
  seeds: () => [utf8Encode(yaml), utf8Encode('{"name":"n1","snapshot-count":5}'), utf8Encode("<<: name")],
  mutate: (input, random) =>
    withFlag(input, random, (name, value) =>
      random.below(8) === 0
        ? `${pick(sections, random)}: {${pick(sectionKeys, random)}: ${value}}`
        : `${name}: ${value}`,
    ),
  bytesMax: 1024,
  microsecondsPerByte: 60,
  run: (input) => void load([`--config-file=${file}`], {}, { [file]: utf8Decode(input) }),
};

/** One argument in each line. A line that begins with `ETCD_` is a variable. */
export const commandLine: Target = {
  name: "command-line",
  words: [
    "--",
    "=",
    "ETCD_",
    ",",
    "://",
    "unix:",
    "[::1]",
    "0x",
    "1h",
    "ms",
    "true",
    "new",
    "existing",
    "http://1.1.1.1:1",
  ],
  seeds: () => [
    utf8Encode(
      "--name=n1\n--initial-cluster\nn1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380\n--initial-advertise-peer-urls=http://10.0.0.1:2380",
    ),
    utf8Encode("ETCD_HEARTBEAT_INTERVAL=100\nETCD_AUTO_COMPACTION_RETENTION=1h\n--max-txn-ops=0x10\n--cors=a,b"),
    utf8Encode(
      "--listen-client-urls=https://[::1]:1\n--cert-file=a\n--key-file=b\n--experimental-corrupt-check-time=1m",
    ),
  ],
  mutate: (input, random) =>
    withFlag(input, random, (name, value) => `${random.below(4) === 0 ? variableOf(name) : `--${name}`}=${value}`),
  microsecondsPerByte: 30,
  run(input) {
    const lines = utf8Decode(input).split("\n");
    const isVariable = (line: string): boolean => line.startsWith("ETCD_");
    const variables = lines.filter(isVariable).map((line) => {
      const equals = line.indexOf("=");
      return equals < 0 ? [line, ""] : [line.slice(0, equals), line.slice(equals + 1)];
    });
    load(
      lines.filter((line) => !isVariable(line)),
      Object.fromEntries(variables) as Record<string, string>,
    );
  },
};
