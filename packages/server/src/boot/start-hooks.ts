/** What `quorate join` and `quorate start` add to the start of a server. */
import type { Disk, Logger, MemberId } from "@quorate/base";
import type { Joiner, MemberPorts, MemberStopReason, PeersPort } from "@quorate/member";
import type { CompleteFlags, ServerCommand, ServerConfig } from "@quorate/config";
import type { TlsPolicies } from "../tls/policies.ts";

/** What the server offers before its member exists. */
export interface JoinParts {
  readonly config: ServerConfig;
  readonly logger: Logger;
}

export interface RemovedMember {
  readonly id: MemberId;
  /** Whether this process has served clients. Otherwise it was started after the removal, or has never caught up. */
  readonly hasServed: boolean;
}

export interface ServerJoiner extends Joiner {
  /** Tells whether the cluster that has removed this member waits for this machine again. False if it does not answer. */
  isAddedAgain(clusterId: bigint, removed: RemovedMember): Promise<boolean>;
}

/** One attempt to start a server. */
export interface StartAttempt {
  readonly config: ServerConfig;
  readonly disk: Disk;
  /** The settings were chosen again, so the options that the last member has asked for no longer apply. */
  readonly isChanged: boolean;
  readonly onStop: (reason: MemberStopReason) => void;
  /** Called before the data directory is opened. If the machine lacks an address or a volume, it waits, and then rejects. */
  readonly hold: (ports: Pick<MemberPorts, "listen">) => Promise<void>;
}

export interface Supervised {
  readonly isClosing: boolean;
}

export interface StartHooks {
  /** `quorate start` replaces no command of etcd, so its log may differ from etcd's. */
  readonly isQuorateStart?: boolean;
  /** Starts the server with the settings that fit the machine now. When they no longer fit, `onStop` asks for a new start. */
  supervise?<Server extends Supervised>(
    logger: Logger,
    onStop: (reason: MemberStopReason) => void,
    attempt: (given: StartAttempt) => Promise<Server>,
  ): Promise<Server>;
  /** Reads the settings with the defaults of the command. It may call `read` several times. */
  readCommand(read: (completeFlags: CompleteFlags) => ServerCommand): Promise<ServerCommand>;
  /** Replaces the files of the TLS flags, unless it returns undefined. */
  tls?(config: ServerConfig, logger: Logger): Promise<TlsPolicies> | undefined;
  joiner?(parts: JoinParts): ServerJoiner;
  peers?(config: ServerConfig, ports: Pick<MemberPorts, "clock" | "peerRpc">): PeersPort;
  /** The member has begun to serve clients. */
  onServing?(): void;
}
