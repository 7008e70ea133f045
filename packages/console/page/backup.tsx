/** Downloads a backup, and tells why a download has failed. */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { usePolled, withToken } from "./server.ts";

/** Starts a download, and returns its ID. The browser writes the file, so that the page need not hold it in memory. */
export function startBackup(): string {
  const id = crypto.getRandomValues(new Uint32Array(2)).join("-");
  Object.assign(document.createElement("a"), { href: `${withToken("/backup")}&id=${id}`, download: "" }).click();
  return id;
}

export function BackupFailure({ id }: { id: string }): JSX.Element | null {
  const [hasEnded, setEnded] = useState(false);
  const { value, error } = usePolled("download", { id }, hasEnded ? undefined : 500);
  useEffect(() => setEnded(Boolean(value)), [value]);
  const failure = value?.failure ?? error?.message ?? "";
  return failure === "" ? null : (
    <p class="problem" role="alert">
      {`The backup was not downloaded.\n${failure}`}
    </p>
  );
}
