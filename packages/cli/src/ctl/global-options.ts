/** The flags that all commands of quoratectl take. */
import type { Options } from "../pflag.ts";

export const globalOptions = [
  ["endpoints", "list", "127.0.0.1:2379", "Client URLs of members, separated by commas"],
  ["peers", "list", "", "The --peers of quorate start, in place of --endpoints; also QUORATE_PEERS"],
  ["write-out", "string", "simple", "Output format: simple, json, fields, table or protobuf", { letter: "w" }],
  ["hex", "bool", "false", "Print IDs and byte strings in hexadecimal"],
  ["command-timeout", "duration", "5s", "Timeout of a request"],
  ["dial-timeout", "duration", "2s", "Timeout of connecting; 0 disables it"],
  ["keepalive-time", "duration", "2s", "Time without traffic before a ping; at least 10s"],
  ["keepalive-timeout", "duration", "6s", "Timeout of the answer to a ping"],
  ["cert", "string", "", "File with the client certificate"],
  ["key", "string", "", "File with the key of the client certificate"],
  ["cacert", "string", "", "File with the CAs that sign the servers' certificates"],
  ["credentials", "string", "", "Folder from quorateutl cluster-key issue, in place of --cacert, --cert and --key"],
  ["cluster-key", "string", "", "The cluster key of the members, to act as the user root; also QUORATE_CLUSTER_KEY"],
  ["insecure-transport", "bool", "true", "Connect without TLS, unless a certificate or an https endpoint is given"],
  ["insecure-skip-tls-verify", "bool", "false", "Do not verify the server's certificate; only for tests"],
  ["user", "string", "", "User name, or name:password; a missing password is asked for", { isExact: true }],
  ["password", "string", "", "Password, if --user does not contain it", { isExact: true }],
  ["auth-jwt-token", "string", "", "A token to use instead of a user"],
  ["discovery-srv", "string", "", "DNS domain whose SRV records name the endpoints", { letter: "d" }],
  ["discovery-srv-name", "string", "", "Suffix of the service name in the SRV records"],
  ["insecure-discovery", "bool", "true", "Accept endpoints without TLS from the SRV records"],
  ["debug", "bool", "false", "Print the value of every global option"],
  ["max-request-bytes", "int", "0", "Maximum size of a request in bytes; 0 means 2 MiB"],
  ["max-recv-bytes", "int", "0", "Maximum size of a response in bytes; 0 means no limit"],
] as const;

/** The parsed options of quoratectl, with the further flags of a command. */
export type CtlOptions<Declared = never> = Options<typeof globalOptions | Declared>;

export type GlobalFlag = (typeof globalOptions)[number][0];
