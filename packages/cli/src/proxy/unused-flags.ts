/** Warnings for flags of etcd that have no effect. etcd starts with them, so its command lines must work here too. */
import type { Options } from "../pflag.ts";

type Rule = readonly [names: readonly string[], isUnused: boolean, why: string];

function warningsOf(options: Options, rules: readonly Rule[]): string[] {
  const hasDiscovery = options.string("discovery-srv") !== "";
  const discovery: Rule = [["discovery-srv-name", "insecure-discovery"], !hasDiscovery, "without --discovery-srv"];
  return [discovery, ...rules].flatMap(([names, isUnused, why]) =>
    names.filter((name) => isUnused && options.given(name)).map((name) => `--${name} has no effect ${why}`),
  );
}

export function unusedProxyFlags(options: Options): string[] {
  const hasFile = options.string("cert-file") !== "";
  const isAuto = options.bool("auto-tls");
  const forTls = ["listen-cipher-suites", "tls-min-version", "tls-max-version"];
  const forAutoTls = ["data-dir", "self-signed-cert-validity"];
  return warningsOf(options, [
    [forTls, !hasFile && !isAuto, "without --cert-file or --auto-tls"],
    [forAutoTls, !isAuto, "without --auto-tls"],
    [["auto-tls", ...forAutoTls], hasFile && isAuto, "with --cert-file"],
    [["enable-pprof", "permit-without-stream"], true, "in Quorate"],
  ]);
}

/** Tells whether the gateway makes no TLS connection of its own. */
export const hasOnlyPlainEndpoints = (options: Options): boolean =>
  options.string("discovery-srv") === "" &&
  options.strings("endpoints").every((endpoint) => endpoint.toLowerCase().startsWith("http://"));

export function unusedGatewayFlags(options: Options): string[] {
  return warningsOf(options, [
    [["trusted-ca-file"], options.given("credentials"), "with --credentials"],
    [["trusted-ca-file"], hasOnlyPlainEndpoints(options), "if all endpoints use http://"],
  ]);
}
