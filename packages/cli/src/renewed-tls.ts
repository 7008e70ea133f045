import { errorText } from "@quorate/base";
import type { TlsOptions } from "@quorate/client";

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
      last = read() ?? last;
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
