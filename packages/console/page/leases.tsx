/** Who holds which lock, and the leases with their keys. */
import type { JSX } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { type LeasePage, type LockRow, rowsPerPage } from "../src/messages.ts";
import { shown } from "./bytes.ts";
import { Propose } from "./confirm.tsx";
import { Card, LeaseLink, Loaded, DataTable } from "./parts.tsx";
import { ReadableKeys } from "./rights.tsx";
import { usePolled } from "./server.ts";

const more = (count: number): string => (count > 0 ? ` and ${count.toLocaleString("en-US")} more` : "");

function Owners({ owners }: { owners: LockRow["queue"] }): JSX.Element {
  return (
    <code>
      {owners.map(({ lease, value }, at) => (
        <>
          {at > 0 && ", "}
          {value === "" ? (
            <LeaseLink id={lease} />
          ) : (
            <>
              {shown(value)} (<LeaseLink id={lease} />)
            </>
          )}
        </>
      ))}
    </code>
  );
}

function Locks({ locks, searched, total, lockTotal, scan }: LeasePage): JSX.Element | null {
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
            <Owners owners={queue.slice(0, holders)} />
          </td>
          <td class="tight">{secondsLeft === undefined ? "–" : `${secondsLeft} s`}</td>
          <td>
            {count === holders && "nobody"}
            {queue.length > holders && <Owners owners={queue.slice(holders)} />}
            {more(count - queue.length)}
            {count > holders && queue.length === holders && ", who may hold it too"}
          </td>
        </tr>
      ))}
    </DataTable>
  );
}

function Paging({
  offset,
  total,
  onTurn,
}: {
  offset: number;
  total: number;
  onTurn: (offset: number) => void;
}): JSX.Element | null {
  if (offset === 0 && total <= rowsPerPage) return null;
  return (
    <>
      <button type="button" disabled={offset === 0} onClick={() => onTurn(offset - rowsPerPage)}>
        ← Previous
      </button>
      <span class="quiet">
        From {offset + 1} of {total.toLocaleString("en-US")}
      </span>
      <button type="button" disabled={offset + rowsPerPage >= total} onClick={() => onTurn(offset + rowsPerPage)}>
        Next →
      </button>
    </>
  );
}

export function LeasesScreen({ only }: { only: string | undefined }): JSX.Element {
  const propose = useContext(Propose);
  const [offset, setOffset] = useState(0);
  const [lockOffset, setLockOffset] = useState(0);
  const [isSearching, setSearching] = useState(false);
  const page = usePolled("leases", { offset, lockOffset, id: only }, isSearching ? 200 : 2000);
  const { total = 0, searched = 0, lockTotal = 0, scan } = page.value ?? {};
  const isScanning = scan?.isComplete === false;
  useEffect(() => setSearching(searched < total || isScanning), [searched, total, isScanning]);
  return (
    <>
      {scan !== undefined && (
        <Card title="Rights">
          <ReadableKeys {...scan.rights} />
          <p class="quiet">This screen leaves out all other keys, and the locks and leases that have only those.</p>
        </Card>
      )}
      <Card
        title="Locks and elections"
        actions={<Paging offset={lockOffset} total={lockTotal} onTurn={setLockOffset} />}
      >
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
        actions={
          only === undefined ? (
            <Paging offset={offset} total={total} onTurn={setOffset} />
          ) : (
            <a href="#leases">Show all leases</a>
          )
        }
      >
        <Loaded from={page}>
          {({ leases }) =>
            leases.length === 0 ? (
              <p class="quiet">
                {only === undefined
                  ? scan === undefined
                    ? "There are no leases."
                    : "No lease of these keys was found."
                  : `Lease ${only} has ended.`}
              </p>
            ) : (
              <DataTable columns={["Lease", "Time left", "Keys", ""]}>
                {leases.map(({ id, secondsLeft, ttlSeconds, keys, keyCount }) => (
                  <tr key={id}>
                    <th scope="row" class="tight">
                      <code>{id}</code>
                    </th>
                    <td class="tight">
                      <progress value={secondsLeft} max={ttlSeconds} /> {secondsLeft} of {ttlSeconds} s
                    </td>
                    <td>
                      {keyCount === 0 ? "none" : <code>{keys.map((key) => shown(key)).join(", ")}</code>}
                      {more(keyCount - keys.length)}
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
