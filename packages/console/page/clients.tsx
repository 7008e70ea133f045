/** Shows who causes the load, as `quoratectl top` does. Members count only during a sample. */
import { type Top, topCells, topColumns } from "@quorate/doctor/finding";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { shown } from "./bytes.ts";
import { Card, Loaded, DataTable } from "./parts.tsx";
import { usePolled } from "./server.ts";

function Row({ name, amounts }: { name: string; amounts: Top["total"] }): JSX.Element {
  return (
    <tr>
      <th scope="row">
        <code>{name}</code>
      </th>
      {topCells(amounts).map((text) => (
        <td class="tight">{text}</td>
      ))}
    </tr>
  );
}

function Tables({ durationMs, members, total, clients, prefixes }: Top): JSX.Element {
  return (
    <div class="usage">
      <p class="quiet">
        The clients of {members.join(", ")} in {durationMs / 1000} s
      </p>
      <DataTable columns={["Client", ...topColumns]}>
        <Row name="(total)" amounts={total} />
        {clients.map((row) => (
          <Row key={row.client} name={row.client} amounts={row} />
        ))}
      </DataTable>
      {prefixes.length > 0 && (
        <DataTable columns={["Prefix", ...topColumns]}>
          {prefixes.map((row) => (
            <Row key={row.prefix} name={shown(row.prefix)} amounts={row} />
          ))}
        </DataTable>
      )}
    </div>
  );
}

function Sample(): JSX.Element {
  return (
    <Loaded from={usePolled("top", {})}>
      {(top) => (
        <>
          {top.missing.map(({ member, reason }) => (
            <p class="problem" key={member}>
              The clients of {member} are missing: {reason}
            </p>
          ))}
          {top.members.length > 0 && <Tables {...top} />}
        </>
      )}
    </Loaded>
  );
}

export function ClientsScreen(): JSX.Element {
  const [round, setRound] = useState(0);
  const button = (
    <button type="button" onClick={() => setRound(round + 1)}>
      Sample again
    </button>
  );
  return (
    <Card title="Who causes the load" actions={button}>
      <Sample key={round} />
    </Card>
  );
}
