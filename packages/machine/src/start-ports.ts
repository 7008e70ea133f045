/** What the steps of one start share. */
import { deadlinesFor } from "@quorate/base";
import { PeerRpcClient, type MemberOptions, type MemberPorts, type RestartCause } from "@quorate/member";

export type StartCause = RestartCause | { readonly kind: "process-start" };

export interface StartPorts extends MemberPorts {
  readonly rpc: PeerRpcClient;
}

export const startPortsOf = (options: MemberOptions, ports: MemberPorts): StartPorts => ({
  ...ports,
  rpc: new PeerRpcClient(ports, deadlinesFor(options)),
});
