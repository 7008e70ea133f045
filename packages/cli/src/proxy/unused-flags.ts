/** Warnings for flags of etcd that have no effect. etcd starts with them, so its command lines must work here too. */
import type { Declaring } from "../pflag.ts";
import type { GatewayFlags } from "./gateway-options.ts";
import type { ProxyFlags } from "./grpc-proxy-options.ts";

type Rule<Name> = readonly [names: readonly Name[], isUnused: boolean, why: string];

function warningsOf<Name extends string>(options: Declaring<NoInfer<Name>>, rules: readonly Rule<Name>[]): string[] {
  return rules.flatMap(([names, isUnused, why]) =>
    names.filter((name) => isUnused && options.given(name)).map((name) => `--${name} has no effect ${why}`),
  );
}

const discoveryRule = (options: ProxyFlags | GatewayFlags): Rule<"discovery-srv-name" | "insecure-discovery"> => [
  ["discovery-srv-name", "insecure-discovery"],
  options.discoverySrv === "",
  "without --discovery-srv",
];

export function unusedProxyFlags(options: ProxyFlags): string[] {
  const hasFile = options.certFile !== "";
  const isAuto = options.autoTls;
  const forTls = ["listen-cipher-suites", "tls-min-version", "tls-max-version"] as const;
  const forAutoTls = ["data-dir", "self-signed-cert-validity"] as const;
  return warningsOf(options, [
    discoveryRule(options),
    [forTls, !hasFile && !isAuto, "without --cert-file or --auto-tls"],
    [forAutoTls, !isAuto, "without --auto-tls"],
    [["auto-tls", ...forAutoTls], hasFile && isAuto, "with --cert-file"],
    [["enable-pprof", "permit-without-stream"], true, "in Quorate"],
  ]);
}

/** Tells whether the gateway makes no TLS connection of its own. */
export const hasOnlyPlainEndpoints = (options: GatewayFlags): boolean =>
  options.discoverySrv === "" && options.endpoints.every((endpoint) => endpoint.toLowerCase().startsWith("http://"));

export function unusedGatewayFlags(options: GatewayFlags): string[] {
  return warningsOf(options, [
    discoveryRule(options),
    [["trusted-ca-file"], options.given("credentials"), "with --credentials"],
    [["trusted-ca-file"], hasOnlyPlainEndpoints(options), "if all endpoints use http://"],
  ]);
}
