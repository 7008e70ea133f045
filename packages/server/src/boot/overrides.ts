/** What a server that runs inside another program gets in place of the parts of its own process. */
import type { Call, Disk } from "@quorate/base";
import type { MemberPorts, StartMode } from "@quorate/member";
import type { DialSettings } from "@quorate/peer";
import type { NodeClock } from "@quorate/platform";
import type { AuditOutput } from "../audit/audit-output.ts";
import type { PasswordThread } from "../auth/passwords.ts";
import type { TlsPolicies } from "../tls/policies.ts";

export interface ServerOverrides extends Pick<DialSettings, "portFor">, Pick<MemberPorts, "onMissingMembers"> {
  /** Default: etcd's flags. */
  readonly modeOf?: (ports: Pick<MemberPorts, "clock" | "peerRpc">) => StartMode;
  /** The target of `--audit-log`. It belongs to the process, which may run several members one after the other. */
  readonly audit?: AuditOutput | undefined;
  /** The variable of the process that asks for authentication. */
  readonly authVariable?: string | undefined;
  readonly clock?: NodeClock;
  readonly disk?: Disk;
  /** Replaces the files of the TLS flags. */
  readonly openTls?: (() => Promise<TlsPolicies>) | undefined;
  readonly startPasswordThread?: () => Promise<PasswordThread>;
  /** Called before the machine waits for the other members at the registry of `--discovery-endpoints`. */
  readonly onDiscovering?: () => void;
  /** Called when the machine has opened its ports, and waits for its cluster or for a volume. */
  readonly onWaiting?: () => void;
  /** Called when a put, a deletion or a transaction was applied, before its response. */
  readonly onWrite?: (call: Call) => void;
}
