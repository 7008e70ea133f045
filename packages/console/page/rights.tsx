/** Tells a user which keys it may read. */
import type { JSX } from "preact";
import type { ReadableRow, Rights } from "../src/messages.ts";
import { escaped, shown } from "./bytes.ts";
import { inFolder, keysHref } from "./route.ts";

function Readable({ row }: { row: ReadableRow }): JSX.Element {
  const name = <code>{shown(row.key)}</code>;
  if (row.kind === "range")
    return (
      <li>
        the keys from {name} {row.end === undefined ? "on" : ["up to ", <code>{shown(row.end)}</code>]}
      </li>
    );
  const [folder, key] = row.kind === "prefix" ? [row.key, undefined] : ["", row.key];
  return (
    <li>
      the {row.kind} <a href={keysHref(inFolder({ key, revision: 0 }, folder))}>{name}</a>
    </li>
  );
}

export function ReadableKeys({ user, readable }: Rights): JSX.Element {
  return (
    <div class="rights" role="status">
      <p>
        The user {escaped(user)} may read {readable.length === 0 ? "no keys." : "only these keys:"}
      </p>
      <ul>
        {readable.map((row) => (
          <Readable key={row.key} row={row} />
        ))}
      </ul>
    </div>
  );
}
