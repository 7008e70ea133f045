/** The flags that all commands of quoratectl take. */
import type { Option } from "../pflag.ts";
import { bool, exact, string } from "./options.ts";

const duration = (name: string, fallback: string, help: string): Option => ({ name, kind: "duration", fallback, help });

export const optionsWithVariables: readonly Option[] = [
  { name: "endpoints", kind: "list", fallback: "127.0.0.1:2379", help: "Client URLs of members, separated by commas" },
  {
    name: "write-out",
    letter: "w",
    kind: "string",
    fallback: "simple",
    help: "Output format: simple, json, fields, table or protobuf",
  },
  bool("hex", "false", "Print IDs and byte strings in hexadecimal"),
  duration("command-timeout", "5s", "Timeout of a request"),
  duration("dial-timeout", "2s", "Timeout of connecting; 0 disables it"),
  duration("keepalive-time", "2s", "Time without traffic before a ping; at least 10s"),
  duration("keepalive-timeout", "6s", "Timeout of the answer to a ping"),
  string("cert", "File with the client certificate"),
  string("key", "File with the key of the client certificate"),
  string("cacert", "File with the CAs that sign the servers' certificates"),
  string("credentials", "Folder from quorateutl cluster-key issue, in place of --cacert, --cert and --key"),
  string("cluster-key", "The cluster key of the members, to act as the user root; also QUORATE_CLUSTER_KEY"),
  bool("insecure-transport", "true", "Connect without TLS, unless a certificate or an https endpoint is given"),
  bool("insecure-skip-tls-verify", "false", "Do not verify the server's certificate; only for tests"),
  exact("user", "User name, or name:password; a missing password is asked for"),
  exact("password", "Password, if --user does not contain it"),
  string("auth-jwt-token", "A token to use instead of a user"),
  {
    name: "discovery-srv",
    letter: "d",
    kind: "string",
    fallback: "",
    help: "DNS domain whose SRV records name the endpoints",
  },
  string("discovery-srv-name", "Suffix of the service name in the SRV records"),
  bool("insecure-discovery", "true", "Accept endpoints without TLS from the SRV records"),
  bool("debug", "false", "Print the value of every global option"),
  { name: "max-request-bytes", kind: "int", fallback: "0", help: "Maximum size of a request in bytes; 0 means 2 MiB" },
  { name: "max-recv-bytes", kind: "int", fallback: "0", help: "Maximum size of a response in bytes; 0 means no limit" },
];

/**
 * The options of all commands. `--peers` does not read `ETCDCTL_PEERS`, because old versions of etcdctl had client URLs
 * in that variable.
 */
export const globalOptions: readonly Option[] = optionsWithVariables.toSpliced(1, 0, {
  name: "peers",
  kind: "list",
  fallback: "",
  help: "The --peers of quorate start, in place of --endpoints; also QUORATE_PEERS",
});
