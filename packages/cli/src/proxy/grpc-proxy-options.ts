/** The flags of `quorate grpc-proxy`. Values that become parts of keys in the cluster are exact. */
import type { Options } from "../pflag.ts";
import type { userOption } from "./own-user.ts";

export const proxyOptions = [
  ["listen-addr", "string", "127.0.0.1:23790", "Address for clients: gRPC, metrics and health"],
  ["endpoints", "list", "127.0.0.1:2379", "Addresses of members, separated by commas. The proxy learns the others"],
  [
    "endpoints-auto-sync-interval",
    "duration",
    "2s",
    "Interval at which the proxy looks for new members. 0: only after failures",
  ],
  ["discovery-srv", "string", "", "Domain whose SRV records name the members"],
  ["discovery-srv-name", "string", "", "Suffix of the service in the SRV records: _etcd-client-ssl-SUFFIX._tcp"],
  [
    "insecure-discovery",
    "bool",
    "false",
    "Use all SRV records, also without a certificate that is valid for the domain",
  ],
  [
    "metrics-addr",
    "string",
    "",
    "URL of an additional listener for metrics and health, for example http://127.0.0.1:2381",
  ],
  ["advertise-client-url", "string", "127.0.0.1:23790", "Address of this proxy in the member list that clients get"],
  [
    "resolver-prefix",
    "string",
    "",
    "Register this proxy in the cluster under this prefix. Clients get all proxies of the prefix",
    { isExact: true },
  ],
  ["resolver-ttl", "int", "0", "Seconds until the registration of a proxy that has ended disappears"],
  ["namespace", "string", "", "Prefix that is put in front of all keys", { isExact: true }],
  ["cert", "string", "", "Certificate for the connections to the members. It must have no common name"],
  ["key", "string", "", "Key of --cert"],
  ["cacert", "string", "", "CAs of the members"],
  [
    "credentials",
    "string",
    "",
    "Folder from quorateutl cluster-key issue, in place of these three. Clients never act as its user",
  ],
  ["insecure", "bool", "false", "With --credentials, accept clients without a certificate. Only for local programs"],
  ["insecure-skip-tls-verify", "bool", "false", "Do not verify the certificates of the members. Only for tests"],
  ["cert-file", "string", "", "Certificate of this proxy for its clients"],
  ["key-file", "string", "", "Key of --cert-file"],
  ["trusted-ca-file", "string", "", "Accept only clients with a certificate of these CAs"],
  ["client-crl-file", "string", "", "Revocation list for the certificates of clients"],
  ["auto-tls", "bool", "false", "Create a certificate for the clients in --data-dir"],
  ["self-signed-cert-validity", "uint", "1", "Validity of the certificate of --auto-tls in years"],
  ["data-dir", "string", "default.proxy", "Directory for the certificate of --auto-tls"],
  ["listen-cipher-suites", "list", "", "Cipher suites for clients with TLS 1.2, by their IANA names"],
  ["tls-min-version", "string", "TLS1.2", "Lowest version of TLS for clients: TLS1.2 or TLS1.3"],
  ["tls-max-version", "string", "", "Highest version of TLS for clients"],
  ["dial-keepalive-time", "duration", "10s", "Ping a member after this time without traffic. At least 10s"],
  [
    "dial-keepalive-timeout",
    "duration",
    "20s",
    "Close the connection to a member that does not answer a ping within this time",
  ],
  ["grpc-keepalive-min-time", "duration", "5s", "Clients that ping more often are disconnected"],
  ["grpc-keepalive-interval", "duration", "2h0m0s", "Ping a client after this time without traffic. 0: never"],
  [
    "grpc-keepalive-timeout",
    "duration",
    "20s",
    "Close the connection to a client that does not answer a ping within this time",
  ],
  ["max-send-bytes", "int", "1572864", "Maximum size of a request"],
  ["max-recv-bytes", "int", "2147483647", "Maximum size of a response of the cluster"],
  [
    "memory-limit",
    "string",
    "",
    "Memory for the proxy, such as 384MiB. Default: the limit of the container, or half of the machine",
  ],
  ["max-concurrent-streams", "uint", "4294967295", "Maximum number of open calls on one connection"],
  ["debug", "bool", "false", "Log each call"],
  ["experimental-enable-grpc-logging", "bool", "false", "The same as --debug"],
  ["experimental-serializable-ordering", "bool", "false", "Serializable answers never go back to an older revision"],
  [
    "experimental-leasing-prefix",
    "string",
    "",
    "Answer repeated reads of single keys from memory. Needs this prefix for its own keys. All clients that write must use such a proxy",
    { isExact: true },
  ],
] as const;

/** Options of etcd that have no effect here. They get a warning. */
export const inertProxyOptions = [
  ["enable-pprof", "bool", "false", "No effect: this program is not written in Go"],
  ["permit-without-stream", "bool", "false", "No effect: idle connections are not pinged"],
] as const;

export type ProxyFlags = Options<typeof proxyOptions | typeof userOption | typeof inertProxyOptions>;
