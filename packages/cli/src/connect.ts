import { type Connect, grpcConnect, type TlsOptions } from "@quorate/client";
import { readSystemCas } from "@quorate/platform";

function withSystemCas(tls: TlsOptions): TlsOptions {
  return tls.ca !== undefined || tls.insecureSkipVerify === true ? tls : { ...tls, ca: readSystemCas() };
}

/**
 * Like `grpcConnect`. But if no CAs are given, it trusts those of the operating system, as `etcdctl` does, and not
 * those of Node.
 */
export const systemConnect: Connect = (endpoint, tls, limits, onLost) => {
  const own = tls && { ...tls, renewed: () => withSystemCas({ ...tls, ...tls.renewed?.() }) };
  return grpcConnect(endpoint, own, limits, onLost);
};
