/** A server with a virtual clock, for peers that send raw frames. */
import { VirtualClock } from "@quorate/base/testing";
import { onTestFinished } from "vitest";
import { GrpcServer } from "../server/server.ts";
import type { GrpcServerOptions } from "../server/options.ts";
import { FakeSocket } from "./fake-socket.ts";
import { RawPeer } from "./raw-peer.ts";

export class ServerSetup {
  readonly clock: VirtualClock = new VirtualClock({ startMs: 1_000_000 });
  readonly server: GrpcServer;
  /** Calls of the observer, one line for each. */
  readonly log: string[] = [];

  constructor(options: GrpcServerOptions = {}) {
    const observer = {
      connectionFailed: (_peer: unknown, code: number, reason: string) => this.log.push(`failed ${code} ${reason}`),
      connectionClosed: () => this.log.push("closed"),
      callStarted: (path: string) => this.log.push(`started ${path}`),
      callEnded: (path: string, _streaming: boolean, code: number) => this.log.push(`ended ${path} ${code}`),
    };
    this.server = new GrpcServer({ clock: this.clock, observer, ...options });
    this.server.unary("/test.Echo/Say", (call) => call.respond(call.message));
    onTestFinished(() => this.server.verify());
  }

  /** Opens a connection. The client has sent nothing yet. */
  connect(): RawPeer {
    const socket = new FakeSocket();
    this.server.attach(socket.asSocket());
    return new RawPeer(socket, this.clock);
  }

  /** Opens a connection and exchanges the settings. */
  open(...settings: (readonly [number, number])[]): RawPeer {
    return this.connect().greet(...settings);
  }
}
