import { stampOf } from "../tls/files.ts";

/** Events of the file system would miss a link that is swapped, as Kubernetes does for a secret. */
const pollMs = 250;

/**
 * Calls `onChange` whenever a file has changed, one call at a time. This does not keep the thread alive.
 *
 * @param known from `stampOf`, before the file was read.
 * @param onChange reports its own errors.
 */
export function followFile(path: string, known: string, onChange: () => Promise<void>): void {
  setTimeout(() => {
    const stamp = stampOf(path);
    const again = (): void => followFile(path, stamp, onChange);
    if (stamp === known) again();
    else onChange().then(again, again);
  }, pollMs).unref();
}
