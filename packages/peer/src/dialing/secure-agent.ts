import { Agent, type AgentOptions, type RequestOptions } from "node:https";
import type { Socket } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { connectSecurely, distrustedEvent, type TlsPolicy } from "@quorate/platform";

/**
 * A pool of TLS connections that follows a policy. Node's own agent would resume sessions, and open the connection for a
 * waiting request with the options of an earlier one. Both would skip the current certificates.
 */
export class SecureAgent extends Agent {
  readonly #policy: TlsPolicy | undefined;

  constructor(policy: TlsPolicy | undefined, options: AgentOptions = {}) {
    super(options);
    this.#policy = policy;
  }

  override createConnection(options: RequestOptions): Socket {
    const socket = connectSecurely(this.#policy, options as ConnectionOptions);
    // It is about to be cut, so it takes no further request.
    return socket.once(distrustedEvent, () => {
      if (Object.values(this.freeSockets).flat().includes(socket)) socket.destroy();
      else socket.prependOnceListener("free", () => socket.destroy());
    });
  }
}
