/** Draws what fills the database. That takes a snapshot, so it happens only on request. */
import { type Amounts, sizeText, type Usage } from "@quorate/doctor/finding";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { shown } from "./bytes.ts";
import { Card, Loaded, DataTable } from "./parts.tsx";
import { usePolled } from "./server.ts";

function Cells({ row, total }: { row: Amounts; total: Amounts }): JSX.Element {
  const percentOf = (bytes: number): number => (100 * bytes) / (total.liveBytes + total.historyBytes || 1);
  return (
    <>
      <td class="tight">{row.keys.toLocaleString("en-US")}</td>
      <td class="tight live">{sizeText(row.liveBytes)}</td>
      <td class="tight history">{sizeText(row.historyBytes)}</td>
      <td class="tight">
        <span class="shares" aria-hidden="true">
          <span class="live" style={{ width: `${percentOf(row.liveBytes)}%` }} />
          <span class="history" style={{ width: `${percentOf(row.historyBytes)}%` }} />
        </span>{" "}
        {Math.round(percentOf(row.liveBytes + row.historyBytes))} %
      </td>
    </>
  );
}

function Drawing({ total, prefixes, mostRevisions }: Usage): JSX.Element {
  return (
    <div class="usage">
      <DataTable columns={["Prefix", "Keys", "Live", "Old revisions", "Share"]}>
        <tr>
          <th scope="row">All keys</th>
          <Cells row={total} total={total} />
        </tr>
        {prefixes.map((row) => (
          <tr key={row.prefix}>
            <th scope="row">
              <code style={{ marginLeft: `${row.depth}em` }}>{shown(row.prefix)}</code>
            </th>
            <Cells row={row} total={total} />
          </tr>
        ))}
      </DataTable>
      {mostRevisions.length > 0 && (
        <DataTable columns={["Key", "Revisions", "Size"]}>
          {mostRevisions.map(({ key, revisions, bytes }) => (
            <tr key={key}>
              <th scope="row">
                <code>{shown(key)}</code>
              </th>
              <td class="tight">{revisions.toLocaleString("en-US")}</td>
              <td class="tight">{sizeText(bytes)}</td>
            </tr>
          ))}
        </DataTable>
      )}
    </div>
  );
}

function Measurement(): JSX.Element {
  const [time] = useState(() => new Date().toLocaleTimeString());
  return (
    <Loaded from={usePolled("usage", {})}>
      {(usage) => (
        <>
          <p class="quiet">Measured at {time}. Later writes and compactions are missing here.</p>
          <Drawing {...usage} />
        </>
      )}
    </Loaded>
  );
}

export function UsageCard(): JSX.Element {
  const [round, setRound] = useState(0);
  const button = (
    <button type="button" onClick={() => setRound(round + 1)}>
      Measure
    </button>
  );
  return (
    <Card title="What fills the database" actions={button}>
      {round === 0 ? (
        <p class="quiet">A measurement reads a whole snapshot of one member.</p>
      ) : (
        <Measurement key={round} />
      )}
    </Card>
  );
}
