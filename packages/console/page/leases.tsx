/** Who holds which lock, and the leases with their keys. */
import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";
import { type LeasePage, leasesPerPage } from "../src/messages.ts";
import { shown } from "./bytes.ts";
import { Propose } from "./confirm.tsx";
import { Card, Loaded, Table } from "./parts.tsx";
import { usePolled } from "./server.ts";

const more = (count: number): string => (count > 0 ? ` and ${count.toLocaleString("en-US")} more` : "");

function Locks({ locks, leases }: LeasePage): JSX.Element {
  if (locks.length === 0) return <p class="quiet">These leases hold no lock, and take part in no election.</p>;
  const owner = ({ lease, value }: { lease: string; value: string }): string =>
    value === "" ? lease : `${shown(value)} (${lease})`;
  return (
    <Table columns={["Name", "Holder", "Time left", "Queue"]}>
      {locks.map(({ name, queue: [holder, ...waiting], count }) => {
        const seconds = leases.find(({ id }) => id === holder?.lease)?.secondsLeft;
        return (
          <tr key={name}>
            <th scope="row">
              <code>{shown(name)}</code>
            </th>
            <td>
              <code>{holder && owner(holder)}</code>
            </td>
            <td class="tight">{seconds === undefined ? "–" : `${seconds} s`}</td>
            <td>
              {waiting.length === 0 ? "nobody" : <code>{waiting.map(owner).join(", ")}</code>}
              {more(count - 1 - waiting.length)}
            </td>
          </tr>
        );
      })}
    </Table>
  );
}

export function LeasesScreen(): JSX.Element {
  const propose = useContext(Propose);
  const [offset, setOffset] = useState(0);
  const page = usePolled("leases", { offset }, 2000);
  const total = page.value?.total ?? 0;
  const paging = (offset > 0 || total > leasesPerPage) && (
    <>
      <button type="button" disabled={offset === 0} onClick={() => setOffset(offset - leasesPerPage)}>
        ← Previous
      </button>
      <span class="quiet">
        From {offset + 1} of {total.toLocaleString("en-US")}
      </span>
      <button
        type="button"
        disabled={offset + leasesPerPage >= total}
        onClick={() => setOffset(offset + leasesPerPage)}
      >
        Next →
      </button>
    </>
  );
  return (
    <>
      <Card title="Locks and elections">
        <Loaded from={page}>{(value) => <Locks {...value} />}</Loaded>
      </Card>
      <Card title="Leases" actions={paging}>
        <Loaded from={page}>
          {({ leases }) =>
            leases.length === 0 ? (
              <p class="quiet">There are no leases.</p>
            ) : (
              <Table columns={["Lease", "Time left", "Keys", ""]}>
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
              </Table>
            )
          }
        </Loaded>
      </Card>
    </>
  );
}
