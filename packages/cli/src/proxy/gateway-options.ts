/** The flags of `quorate gateway`. */
import type { Options } from "../pflag.ts";
import type { userOption } from "./own-user.ts";

export const gatewayOptions = [
  ["listen-addr", "string", "127.0.0.1:23790", "Address for clients"],
  [
    "endpoints",
    "list",
    "127.0.0.1:2379",
    "Addresses of members, separated by commas. The gateway learns those of the others",
  ],
  ["discovery-srv", "string", "", "Domain whose SRV records name the members"],
  ["discovery-srv-name", "string", "", "Suffix of the service in the SRV records: _etcd-client-ssl-SUFFIX._tcp"],
  [
    "insecure-discovery",
    "bool",
    "false",
    "Use all SRV records, also without a certificate that is valid for the domain",
  ],
  ["trusted-ca-file", "string", "", "CA of the members, to check SRV records and to read the member list"],
  ["retry-delay", "duration", "1m0s", "Interval at which the gateway dials endpoints that did not accept a connection"],
  [
    "credentials",
    "string",
    "",
    "Folder from quorateutl cluster-key issue, to read the member list. Clients need their own",
  ],
] as const;

export type GatewayFlags = Options<typeof gatewayOptions | typeof userOption>;
