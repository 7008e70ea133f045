/** What the steps of one start share. */
import { deadlinesFor } from "@quorate/base";
import { Machines, type MemberOptions, type MemberPorts } from "@quorate/member";

export interface StartPorts extends MemberPorts {
  readonly machines: Machines;
}

export const startPortsOf = (options: MemberOptions, ports: MemberPorts): StartPorts => ({
  ...ports,
  machines: new Machines(ports, deadlinesFor(options)),
});
