/** Who holds which lock, and the leases with their keys. */
import type { JSX } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { type LeasePage, type LeaseRow, type LockRow, type PageNumbers, rowsPerPage } from "../src/messages.ts";
import { shown } from "./bytes.ts";
import { Propose } from "./confirm.tsx";
import { Card, LeaseLink, Loaded, DataTable } from "./parts.tsx";
import { ReadableKeys } from "./rights.tsx";
import { leasesHref, type LeasesRoute, navigate, replaceRoute } from "./route.ts";
import { usePolled } from "./server.ts";

const more = (count: number): string => (count > 0 ? ` and ${count.toLocaleString("en-US")} more` : "");

function Owners({ owners, pages }: { owners: LockRow["queue"]; pages: PageNumbers }): JSX.Element {
  return (
    <code>
      {owners.map(({ lease, value }, at) => (
        <>
          {at > 0 && ", "}
          {value === "" ? (
            <LeaseLink id={lease} pages={pages} />
          ) : (
            <>
              {shown(value)} (<LeaseLink id={lease} pages={pages} />)
            </>
          )}
        </>
      ))}
    </code>
  );
}

function Locks({ locks, searched, total, lockTotal, scan, pages }: LeasePage): JSX.Element | null {
  if (locks.length === 0 && (searched < total || scan?.isComplete === false || lockTotal > 0)) return null;
  if (locks.length === 0)
    return <p class="quiet">Nobody holds a lock or takes part in an election{scan && " on these keys"}.</p>;
  return (
    <DataTable columns={["Name", "Holder", "Time left", "Queue"]}>
      {locks.map(({ name, queue, holders, count, secondsLeft }) => (
        <tr key={name}>
          <th scope="row">
            <code>{shown(name)}</code>
          </th>
          <td>
            <Owners owners={queue.slice(0, holders)} pages={pages} />
          </td>
          <td class="tight">{secondsLeft === undefined ? "–" : `${secondsLeft} s`}</td>
          <td>
            {count === holders && "nobody"}
            {queue.length > holders && <Owners owners={queue.slice(holders)} pages={pages} />}
            {more(count - queue.length)}
            {count > holders && queue.length === holders && ", who may hold it too"}
          </td>
        </tr>
      ))}
    </DataTable>
  );
}

function KeysOfLease({
  keys,
  keyCount,
  hasHiddenKeys,
}: Pick<LeaseRow, "keys" | "keyCount" | "hasHiddenKeys">): JSX.Element {
  if (keyCount === 0) return <>{hasHiddenKeys ? "hidden from this user" : "none"}</>;
  return (
    <>
      <code>{keys.map((key) => shown(key)).join(", ")}</code>
      {more(keyCount - keys.length)}
      {hasHiddenKeys && " and keys that are hidden from this user"}
    </>
  );
}

function noLeaseText({ total, scan }: LeasePage, only: string | undefined): string {
  if (only !== undefined) return `Lease ${only} has ended.`;
  if (total > 0) return "The leases of this page have just ended.";
  return scan === undefined ? "There are no leases." : "No lease of these keys was found.";
}

function Paging({
  page,
  total,
  onTurn,
}: {
  page: number;
  total: number;
  onTurn: (page: number) => void;
}): JSX.Element | null {
  if (total <= rowsPerPage) return null;
  return (
    <>
      <button type="button" disabled={page === 1} onClick={() => onTurn(page - 1)}>
        ← Previous
      </button>
      <span class="quiet">
        From {(page - 1) * rowsPerPage + 1} of {total.toLocaleString("en-US")}
      </span>
      <button type="button" disabled={page * rowsPerPage >= total} onClick={() => onTurn(page + 1)}>
        Next →
      </button>
    </>
  );
}

export function LeasesScreen({ route }: { route: LeasesRoute }): JSX.Element {
  const propose = useContext(Propose);
  const only = route.lease;
  const [isSearching, setSearching] = useState(false);
  const page = usePolled("leases", { pages: route.pages, id: only }, isSearching ? 200 : 2000);
  const { total = 0, searched = 0, lockTotal = 0, scan, pages = route.pages } = page.value ?? {};
  const isScanning = scan?.isComplete === false;
  const isGrowing = searched < total || isScanning;
  useEffect(() => setSearching(isGrowing), [isGrowing]);
  // The address follows a list that has become shorter. But a running search may still reach the wanted page.
  const shownHref = leasesHref({ lease: only, pages });
  const hasMoved = !isGrowing && shownHref !== leasesHref(route);
  useEffect(() => {
    if (hasMoved) replaceRoute(shownHref);
  }, [hasMoved, shownHref]);
  const pagingOf = (list: keyof PageNumbers, rows: number): JSX.Element => (
    <Paging
      page={pages[list]}
      total={rows}
      onTurn={(to) => navigate(leasesHref({ lease: only, pages: { ...pages, [list]: to } }))}
    />
  );
  return (
    <>
      {scan !== undefined && (
        <Card title="Rights">
          <ReadableKeys {...scan.rights} />
          <p class="quiet">This screen leaves out all other keys, and the locks and leases that have only those.</p>
        </Card>
      )}
      <Card title="Locks and elections" actions={pagingOf("locks", lockTotal)}>
        {isSearching && (
          <p class="quiet" role="status">
            {isScanning
              ? "Searching these keys…"
              : `Searching: ${searched.toLocaleString("en-US")} of ${total.toLocaleString("en-US")} leases are read.`}
          </p>
        )}
        <Loaded from={page}>{(value) => <Locks {...value} />}</Loaded>
      </Card>
      <Card
        title="Leases"
        focus={page.value && only}
        actions={only === undefined ? pagingOf("leases", total) : <a href={leasesHref({ pages })}>Show all leases</a>}
      >
        <Loaded from={page}>
          {(value) =>
            value.leases.length === 0 ? (
              <p class="quiet">{noLeaseText(value, only)}</p>
            ) : (
              <DataTable columns={["Lease", "Time left", "Keys", ""]}>
                {value.leases.map(({ id, secondsLeft, ttlSeconds, ...keys }) => (
                  <tr key={id}>
                    <th scope="row" class="tight">
                      <code>{id}</code>
                    </th>
                    <td class="tight">
                      <progress value={secondsLeft} max={ttlSeconds} /> {secondsLeft} of {ttlSeconds} s
                    </td>
                    <td>
                      <KeysOfLease {...keys} />
                    </td>
                    <td class="end">
                      <button type="button" aria-label={`Revoke ${id}`} onClick={() => propose({ kind: "revoke", id })}>
                        Revoke…
                      </button>
                    </td>
                  </tr>
                ))}
              </DataTable>
            )
          }
        </Loaded>
      </Card>
    </>
  );
}
