/** What the steps of one start share. */
import { deadlinesFor } from "@quorate/base";
import { Machines } from "../peer-rpc/machines.ts";
import type { MemberOptions, MemberPorts } from "../options.ts";

export interface StartPorts extends MemberPorts {
  readonly machines: Machines;
}

export const startPortsOf = (options: MemberOptions, ports: MemberPorts): StartPorts => ({
  ...ports,
  machines: new Machines(ports, deadlinesFor(options)),
});
