/** What `quorate join` requires of the flags, and its defaults. */
import { type CompleteFlags, type GivenFlags, withoutStart } from "@quorate/config";
import { completeUrls } from "@quorate/server";

/** @param isTls whether the cluster serves its clients with TLS. */
export function completeJoinFlags(
  flags: GivenFlags,
  localAddress: string | undefined,
  isTls: boolean,
): ReturnType<CompleteFlags> {
  if (!flags.isGiven("name") || flags.name === "") {
    return {
      flag: "--name",
      message: "quorate join needs --name; give the new member a name that no other member has",
    };
  }
  const address = localAddress === undefined ? undefined : { host: localAddress, port: 2380 };
  const problem = withoutStart(flags) ?? completeUrls(flags, address, isTls);
  if (problem !== undefined) return problem;
  const peerUrls = flags.initialAdvertisePeerUrls;
  if (!flags.isGiven("addresses-changed")) {
    if (flags.isGiven("initial-cluster"))
      flags.warn("quorate join ignores --initial-cluster; the members come from the cluster");
    flags.set("initial-cluster", peerUrls.map((url) => `${flags.name}=${url.text}`).join());
  }
  flags.set("initial-cluster-state", "existing");
  return undefined;
}
