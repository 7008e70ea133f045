/** The versions of one key, each with its author and its difference. A deleted key has them too. */
import { counted } from "@quorate/doctor/finding";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { KeyVersions, VersionRow } from "../src/messages.ts";
import { escaped } from "./bytes.ts";
import { ValueDiff } from "./difference.tsx";
import { Card, Loaded } from "./parts.tsx";
import { keysHref, type KeysRoute } from "./route.ts";
import { type Polled, usePolled } from "./server.ts";

const searchPauseMs = 1000;

/**
 * A busy key gets one search at a time, with a pause.
 *
 * @returns also a function that allows one scan of a large etcd. The next change of the key does not repeat it.
 */
function useVersions(key: string, modRevision: number): [Polled<KeyVersions>, () => void] {
  const [asked, setAsked] = useState<{ modRevision: number; previous?: object; mayScan?: boolean }>({ modRevision });
  const versions = usePolled("versions", { key, mayScan: asked.mayScan === true }, undefined, asked.modRevision);
  const hasEnded = (versions.value ?? versions.error) !== undefined && versions !== asked.previous;
  const isOutdated = hasEnded && modRevision !== asked.modRevision;
  useEffect(() => {
    if (!isOutdated) return undefined;
    const timer = setTimeout(() => setAsked({ modRevision, previous: versions }), searchPauseMs);
    return () => clearTimeout(timer);
  }, [isOutdated]);
  return [versions, () => setAsked({ modRevision, mayScan: true })];
}

function Version({
  row: { revision, change, value, authorship },
  before,
  route,
  isNewest,
  onLoad,
}: {
  row: VersionRow;
  /** Undefined if the previous version is not available. */
  before: string | undefined;
  route: KeysRoute;
  isNewest: boolean;
  onLoad: () => void;
}): JSX.Element {
  const [chosen, setChosen] = useState<boolean>();
  const isOpen = chosen ?? isNewest;
  return (
    <details
      class="version"
      open={isOpen}
      onToggle={({ currentTarget: { open } }) => open !== isOpen && setChosen(open)}
    >
      <summary>
        <strong>Revision {revision}</strong> <span class={change === "deleted" ? "bad" : ""}>{change}</span>{" "}
        {authorship.isKnown ? (
          <>
            <span>{escaped(authorship.by)}</span>{" "}
            <time class="quiet" dateTime={new Date(authorship.timeMs).toISOString()}>
              {new Date(authorship.timeMs).toLocaleString()}
            </time>
          </>
        ) : (
          <span class="quiet">author unknown</span>
        )}
      </summary>
      {isOpen && (
        <div class="stack">
          {before === undefined ? (
            <p class="quiet">The previous value is not available.</p>
          ) : (
            <ValueDiff before={before} after={value} />
          )}
          {!authorship.isKnown && <p class="quiet">The author is unknown: {escaped(authorship.reason)}.</p>}
          {change !== "deleted" && (
            <div class="row">
              <button type="button" onClick={onLoad}>
                Load into the editor
              </button>
              <a href={keysHref({ ...route, revision })}>Open the value at revision {revision}</a>
            </div>
          )}
        </div>
      )}
    </details>
  );
}

export function Versions({
  name,
  modRevision,
  route,
  onLoad,
}: {
  name: string;
  modRevision: number;
  route: KeysRoute;
  onLoad: (row: VersionRow) => void;
}): JSX.Element {
  const [versions, scan] = useVersions(name, modRevision);
  return (
    <Card title="Versions">
      <Loaded from={versions}>
        {({ rows, omitted, compactRevision, isComplete, scanWarning }) => (
          <>
            {!isComplete && (
              <p class="warn" role="status">
                The search did not end, so the newest versions may be missing. Reload searches again.
              </p>
            )}
            {rows.length === 0 && isComplete && scanWarning === undefined && (
              <p class="quiet">The cluster has no version of this key.</p>
            )}
            {rows.map((row, at) => (
              <Version
                key={row.revision}
                row={row}
                before={row.change === "created" ? "" : rows[at + 1]?.value}
                route={route}
                isNewest={at === 0}
                onLoad={() => onLoad(row)}
              />
            ))}
            {omitted > 0 && (
              <p class="quiet">
                Not shown: at least {counted(omitted, "older version")}. Use <code>quoratectl history</code> for more.
              </p>
            )}
            {scanWarning !== undefined && (
              <>
                <p class="quiet">Versions before a deletion of this key are left out. {scanWarning}</p>
                <div class="row">
                  <button type="button" onClick={scan}>
                    Scan the history
                  </button>
                </div>
              </>
            )}
            {compactRevision > 0 && <p class="quiet">Changes before revision {compactRevision} are compacted.</p>}
          </>
        )}
      </Loaded>
    </Card>
  );
}
