/** What the steps of one start share. */
import { deadlinesFor } from "@quorate/base";
import { PeerRpcClient, type MemberOptions, type MemberPorts } from "@quorate/member";

export interface StartPorts extends MemberPorts {
  readonly rpc: PeerRpcClient;
}

export const startPortsOf = (options: MemberOptions, ports: MemberPorts): StartPorts => ({
  ...ports,
  rpc: new PeerRpcClient(ports, deadlinesFor(options)),
});
