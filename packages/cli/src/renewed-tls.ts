import { errorText } from "@quorate/base";
import type { TlsOptions } from "@quorate/client";
import { parseCertificates } from "@quorate/platform/pem";
import { dropsNamedCa, missingCaText } from "@quorate/platform/renewed-ca";

/**
 * @throws Error if a renewed CA no longer fits the client's certificate. It then probably does not fit the members'
 * certificates either.
 */
function checkRenewedCa(previousCa: string | undefined, { ca, cert }: TlsOptions = {}): void {
  if (ca === previousCa || ca === undefined || previousCa === undefined || cert === undefined) return;
  if (dropsNamedCa(parseCertificates(cert), { before: parseCertificates(previousCa), after: parseCertificates(ca) }))
    throw new Error(missingCaText("the client certificate", "the file of trusted CAs"));
}

/**
 * Reads certificates and keys now, and again for each connection. So a program that runs for months uses renewed files.
 * While new files cannot be used, the previous ones stay in use.
 *
 * @param onProblem gets the reason why new files cannot be used, once until the reason changes.
 * @throws the error of the first call to `read`.
 */
export function renewedTls(
  read: () => TlsOptions | undefined,
  onProblem: (problem: string) => void,
): TlsOptions | undefined {
  let last = read();
  if (last === undefined) return undefined;
  let reported = "";
  const renewed = (): TlsOptions => {
    try {
      const next = read() ?? last;
      checkRenewedCa(last?.ca, next);
      last = next;
      reported = "";
    } catch (error) {
      const problem = errorText(error);
      if (problem !== reported) onProblem(problem);
      reported = problem;
    }
    return last ?? {};
  };
  return { ...last, renewed };
}
