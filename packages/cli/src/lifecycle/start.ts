/** The command `quorate start`. */
import { runServer } from "@quorate/daemon";
import { startLauncher, withWholePeers } from "@quorate/daemon/start";
import { printHelp } from "../help-output.ts";
import { memberUsage } from "../member-usage.ts";
import { processStreams } from "../process-streams.ts";

const usage = `Usage: quorate start --peers HOST[,HOST...] --data-dir DIR (--cluster-key FILE | --insecure | etcd's TLS flags) [flags]

Runs a member. The command line is the same on each machine, for its whole life. With data, the member starts as usual.
Without data, it joins the cluster of its seed peers, or waits for 'quorate init'. It never bootstraps a cluster by itself.

  --peers LIST         Seed peers: hosts, host:port or peer URLs. One DNS name may stand for many machines.
                       The list may include this machine, and be out of date. Several lists add up. Also QUORATE_PEERS.
  --cluster-key FILE   The file from 'quorateutl cluster-key new'. Also QUORATE_CLUSTER_KEY.
  --insecure           Use no TLS between the members. Also QUORATE_INSECURE=true.
  --data-dir DIR       The directory for the data of this member. Also ETCD_DATA_DIR.
  --zone NAME          Its rack or site, so that the voters are spread. Also QUORATE_ZONE.
  --config-file FILE   A YAML file with these flags as keys. 'quorate init' and 'quorate recover' take it too.

Behind NAT, set --initial-advertise-peer-urls to the URL at which the others reach this machine.

The other flags of 'quorate --help' apply too, but not --initial-cluster. These have other defaults:

  --name                          the name in the data directory, or else the host name
  --data-dir                      NAME.etcd in the working directory
  --initial-advertise-peer-urls   --listen-peer-urls, the stored URL, the own entry of --peers, or the address towards them
  --listen-peer-urls              the advertised peer URLs
  --advertise-client-urls         --listen-client-urls, or the host of the peer URL, at the port below the peer port
  --listen-client-urls            the advertised client URLs, and 127.0.0.1
`;

/** @param args the arguments after `start`. Returns the exit code. */
export async function runStart(args: readonly string[]): Promise<number> {
  if (!args.some((arg) => /^--?h(elp)?$/.test(arg)))
    return await runServer(withWholePeers(args), process.env, memberUsage("quorate start"), startLauncher);
  printHelp(processStreams, usage);
  return 0;
}
