import { BlockList, isIP } from "node:net";
import type { Logger } from "@quorate/base";
import type { ServerConfig } from "@quorate/config";

/** Addresses that do not identify a host: loopback and unspecified addresses. */
const unsuitable = new BlockList();
unsuitable.addSubnet("127.0.0.0", 8, "ipv4");
unsuitable.addAddress("0.0.0.0", "ipv4");
unsuitable.addAddress("::1", "ipv6");
unsuitable.addAddress("::", "ipv6");

/**
 * Returns the local address for connections to peers if the feature gate `SetMemberLocalAddr` is on: the first suitable
 * address of the advertised peer URLs. On a host with several addresses, the member's certificate is valid for this
 * one.
 *
 * @returns undefined if the operating system chooses the address.
 */
export function localAddress(config: ServerConfig): string | undefined {
  if (!config.featureGates.SetMemberLocalAddr) return undefined;
  return config.initialAdvertisePeerUrls.find(({ host }) => {
    const version = isIP(host);
    return version !== 0 && !unsuitable.check(host, version === 4 ? "ipv4" : "ipv6");
  })?.host;
}

/** Logs the chosen address, or that the feature gate found none. */
export function logLocalAddress(config: ServerConfig, logger: Logger): void {
  if (!config.featureGates.SetMemberLocalAddr) return;
  const found = localAddress(config);
  if (found !== undefined) {
    logger.log("info", "setting member local address", { LocalAddr: found });
    return;
  }
  const fields = { "advertise-peer-urls": config.initialAdvertisePeerUrls.map(({ text }) => text) };
  logger.log("warn", "SetMemberLocalAddr has no effect: no advertised peer URL has a routable IP address", fields);
}
