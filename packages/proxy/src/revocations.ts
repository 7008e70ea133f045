/** The members see only the certificate of the proxy. So the proxy asks them which credentials of clients have ended. */
import { decodeClientTrustResponse, encodeClientTrustRequest, Status, TrustMethods } from "@quorate/api";
import { errorText, TaskGroup } from "@quorate/base";
import type { Endpoint, Outcome, TlsOptions } from "@quorate/client";
import { parseCertificates, type SecureConnection, type TlsMaterial, type TlsPolicy } from "@quorate/platform";
import { ClientTrust } from "@quorate/platform/cluster-key";
import type { X509Certificate } from "node:crypto";
import type { ProxyContext } from "./context.ts";

const intervalMs = 1000;
const timeoutMs = 2000;

class Revocations {
  readonly #context: ProxyContext;
  readonly #trust: ClientTrust;
  readonly #open: Set<SecureConnection> = new Set();
  /** False until the members have answered. Their silence does not mean that nothing is revoked. */
  #isKnown = false;

  constructor(context: ProxyContext, tls: TlsOptions) {
    this.#context = context;
    this.#trust = new ClientTrust(() => {
      const { ca } = tls.renewed?.() ?? tls;
      return ca === undefined ? [] : parseCertificates(ca);
    });
  }

  refusalOf(certificate: X509Certificate): string | undefined {
    if (this.#isKnown) return this.#trust.refusalOf(certificate);
    return "no member has told this proxy yet which certificates are revoked; check --endpoints";
  }

  follow(connection: SecureConnection): void {
    this.#open.add(connection);
    connection.socket.once("close", () => this.#open.delete(connection));
  }

  /** Asks all members, because each has its own copy of the key. */
  async askAll(): Promise<void> {
    const { caller, logger } = this.#context;
    const answered = await Promise.all(
      caller.addresses.map((endpoint) =>
        this.#ask(endpoint).catch((error: unknown) => {
          logger.log("warn", "cannot read the revocations of a member", {
            endpoint: endpoint.text,
            error: errorText(error),
          });
          return false;
        }),
      ),
    );
    this.#isKnown ||= answered.includes(true);
  }

  /** Returns whether the member has answered. */
  async #ask(endpoint: Endpoint): Promise<boolean> {
    const { caller, scheduler } = this.#context;
    const options = { metadata: [], timeoutMs };
    const outcome = await new Promise<Outcome>((resolve) =>
      caller.keptForStatus(endpoint).unary(TrustMethods.clients, encodeClientTrustRequest({}), options, resolve),
    );
    // etcd has no revocations.
    if (!outcome.ok) return outcome.status === Status.unimplemented;
    if (this.#trust.learn(decodeClientTrustResponse(outcome.message)))
      scheduler.clients.each([...this.#open], (connection) => this.#reconcile(connection));
    return true;
  }

  #reconcile({ socket, certificate }: SecureConnection): void {
    const error = this.#trust.refusalOf(certificate);
    if (error === undefined) return;
    this.#context.logger.log("warn", "closed the connection of a client", {
      "remote-addr": socket.remoteAddress,
      error,
    });
    socket.destroy();
  }
}

/**
 * Returns a policy that also refuses the certificates which the members refuse, and closes their connections.
 *
 * @param tls to the members.
 */
export async function withRevocations(policy: TlsPolicy, context: ProxyContext, tls: TlsOptions): Promise<TlsPolicy> {
  const revocations = new Revocations(context, tls);
  await revocations.askAll();
  new TaskGroup(context.clock).repeat(intervalMs, () => revocations.askAll());
  const extended = new WeakMap<TlsMaterial, TlsMaterial>();
  const material = (): TlsMaterial => {
    const files = policy.material();
    const own = extended.get(files) ?? { ...files, refusalOf: (certificate) => revocations.refusalOf(certificate) };
    extended.set(files, own);
    return own;
  };
  const follow = (connection: SecureConnection): void => {
    policy.follow?.(connection);
    revocations.follow(connection);
  };
  return { ...policy, material, follow };
}
