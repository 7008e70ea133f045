import type { HostPort, HostProbe } from "@quorate/machine";
import type { MemberOptions } from "@quorate/member";
import type { StartFlags } from "./node-state.ts";

const addressesIn = (urls: readonly string[]): HostPort[] =>
  urls.map((url) => new URL(url)).map(({ hostname, port }) => ({ host: hostname, port: Number(port) }));

export const urlAt = ({ host, port }: HostPort): string => `http://${host}:${port}`;

/** What the probe reads of a simulated machine. */
interface ProbedMachine extends Pick<HostProbe, "clock" | "disk"> {
  readonly flags: () => MemberOptions & StartFlags;
  /** The peer URLs, if the command line has them. */
  readonly typedUrls: readonly string[] | undefined;
  /** The URL of its only interface. Undefined while that has no address. */
  readonly ownUrl: () => string | undefined;
}

/** Returns the facts for `quorate start`. The network has no DNS, so each host counts as an IP address. */
export function probeOf({ clock, disk, flags, typedUrls = [], ownUrl }: ProbedMachine): HostProbe {
  const { dataDir, walDir, name, isNameDefault = false } = flags();
  const findAddress = async (): Promise<HostPort | undefined> => {
    const url = ownUrl();
    return url === undefined ? undefined : addressesIn([url])[0];
  };
  return {
    dataDir,
    walDir,
    name,
    isNameDefault,
    typedAddress: addressesIn(typedUrls)[0],
    clock,
    disk,
    hostName: () => flags().name,
    networks: () => ownUrl() ?? "",
    isIpAddress: () => true,
    addressesIn,
    findAddress,
    findDirectory: async () => undefined,
  };
}
