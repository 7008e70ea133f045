/** What the supervisor needs from the program in which a machine lives. */
import type { Logger } from "@quorate/base";
import type { Member, MemberOptions, MemberPorts, MemberStopReason, MemberStorage, StartMode } from "@quorate/member";
import type { HostWatcher } from "./host-watcher.ts";
import type { MachineExit } from "./machine-state.ts";
import type { StartCause } from "./start-ports.ts";

/** A member that runs, with whatever its host has built around it. */
export interface StartedServer {
  readonly member: Member;
  /** It has accepted the calls of clients. */
  readonly hasServed: boolean;
}

/** The parts for one member. Each start of a member gets new ones. */
export interface MemberSetup<Server extends StartedServer> {
  readonly ports: MemberPorts;
  /**
   * Called once, before the directory is opened.
   *
   * @param isFirst this process has not started a member yet.
   */
  options(isFirst: boolean): Promise<MemberOptions>;
  /** Starts the member, or closes `storage` and rejects. @param onStop for the member, and for failures around it. */
  start(
    opened: { readonly options: MemberOptions; readonly storage: MemberStorage; readonly cause: StartCause },
    onStop: (reason: MemberStopReason) => void,
  ): Promise<Server>;
}

/** A host acts and supplies facts. It never decides what comes next. */
export interface MachineHost<Server extends StartedServer> {
  readonly mode: StartMode["kind"];
  readonly logger: Logger;
  /** Resolves when the machine must stop for good. Without a server, the host must then end its process or thread. */
  readonly shutdown: Promise<void>;
  /** Called at the start of the process, and at each restart after a member has run. */
  onStart(): void;
  /**
   * Chooses the name, the address and the directory. Called at the start of the process, and when they no longer fit.
   *
   * @param reason why they no longer fit. Undefined at the start.
   * @returns undefined unless the mode is `start`, because flags do not change.
   */
  configure(reason: string | undefined): Promise<HostWatcher | undefined>;
  /** In a process, this is `QuorateServer.setUp`. `daemon/start/quorate-start.ts` adds the cluster key and the seed peers. */
  setUp(): Promise<MemberSetup<Server>>;
  /** Returns why the machine must wait for a volume, if the directories of the last `setUp` are empty and it is not mounted. */
  awaitedMount?(): string | undefined;
  /** Resolves when the server is ready for clients. */
  serve(server: Server): Promise<void>;
  /** Closes the ports and the files. @param isShutdown the member still runs, and may first transfer its leadership. */
  stop(server: Server, isShutdown: boolean): Promise<void>;
  /** Tells the operator why the process ends, before the server is closed. A fatal error during that follows. */
  report(exit: MachineExit): void;
}
