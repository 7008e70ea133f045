/** The keys as a tree by slashes, one folder and one page at a time. */
import { counted } from "@quorate/doctor/finding";
import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";
import { encodeText, fromBase64, shown, toBase64 } from "./bytes.ts";
import { Propose } from "./confirm.tsx";
import { Card, Loaded, Table } from "./parts.tsx";
import { usePolled } from "./server.ts";
import { Value } from "./value.tsx";

/** Returns the folders above a prefix, and the prefix itself. */
function pathOf(prefix: string): string[] {
  const bytes = fromBase64(prefix);
  const ends = [...bytes.keys()].filter((at) => bytes[at] === 0x2f || at === bytes.length - 1);
  return ["", ...ends.map((at) => toBase64(bytes.subarray(0, at + 1)))];
}

function Folder({
  prefix,
  round,
  selected,
  onOpen,
  onSelect,
}: {
  prefix: string;
  round: string;
  selected: string | undefined;
  onOpen: (prefix: string) => void;
  onSelect: (key: string) => void;
}): JSX.Element {
  const [starts, setStarts] = useState<readonly string[]>([]);
  const page = usePolled("keys", { prefix, from: starts.at(-1) }, 5000, round);
  // After a search, the names stay whole.
  const skipped = fromBase64(prefix).lastIndexOf(0x2f) + 1;
  return (
    <Loaded from={page}>
      {({ children, next, survivor }) => (
        <>
          {survivor !== undefined && (
            <p class="warn" role="status">
              This is the copy of {survivor.label} at revision {survivor.revision}. It may lack the last writes.
            </p>
          )}
          {children.length === 0 && (
            <p class="quiet">
              {prefix === "" ? "The store is empty. Type a key above to create it." : "No key begins like this."}
            </p>
          )}
          <ul class="tree">
            {children.map(({ key, isFolder }) => (
              <li key={key}>
                <button
                  type="button"
                  class={isFolder ? "folder" : ""}
                  aria-current={!isFolder && key === selected}
                  onClick={() => (isFolder ? onOpen(key) : onSelect(key))}
                >
                  {shown(key, skipped) || "(the folder's own key)"}
                </button>
              </li>
            ))}
          </ul>
          {(starts.length > 0 || next !== undefined) && (
            <div class="row">
              <button type="button" disabled={starts.length === 0} onClick={() => setStarts(starts.slice(0, -1))}>
                ← Previous
              </button>
              <span class="quiet">Page {starts.length + 1}</span>
              <button type="button" disabled={next === undefined} onClick={() => next && setStarts([...starts, next])}>
                Next →
              </button>
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

function Live({ prefix }: { prefix: string }): JSX.Element {
  const live = usePolled("changes", { prefix }, 500);
  return (
    <Card title="Live changes" actions={<span class="quiet">{counted(live.value?.count ?? 0, "change")}</span>}>
      <Loaded from={live}>
        {({ changes }) =>
          changes.length === 0 ? (
            <p class="quiet">Changes below this folder appear here.</p>
          ) : (
            <Table columns={["Revision", "Change", "Key"]}>
              {changes.slice(0, 12).map(({ revision, type, key }) => (
                <tr>
                  <td>{revision}</td>
                  <td>{type}</td>
                  <td>
                    <code>{shown(key)}</code>
                  </td>
                </tr>
              ))}
            </Table>
          )
        }
      </Loaded>
    </Card>
  );
}

export function KeysScreen({ hasQuorum }: { hasQuorum: boolean }): JSX.Element {
  const propose = useContext(Propose);
  const [prefix, setPrefix] = useState("");
  const [selected, setSelected] = useState<string>();
  const [typed, setTyped] = useState("");
  const [round, setRound] = useState(0);
  const refresh = (): void => setRound((old) => old + 1);
  const path = pathOf(prefix);
  const find = (event: Event): void => {
    event.preventDefault();
    setPrefix(encodeText(typed));
  };
  const remove = prefix !== "" && (
    <button type="button" onClick={() => propose({ kind: "delete", key: prefix, isPrefix: true }, refresh)}>
      Delete all…
    </button>
  );
  return (
    <div class="columns">
      <Card title="Keys" actions={remove}>
        <form class="row" onSubmit={find}>
          <input
            aria-label="Key or prefix"
            placeholder="Key or prefix"
            spellcheck={false}
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
          <button type="submit">Find</button>
          <button type="button" disabled={typed === ""} onClick={() => setSelected(encodeText(typed))}>
            Open or create
          </button>
        </form>
        <nav class="path" aria-label="Folder">
          {path.map((folder, at) => (
            <button type="button" aria-current={folder === prefix} onClick={() => setPrefix(folder)}>
              {at === 0 ? "All keys" : shown(folder, fromBase64(path[at - 1] ?? "").length)}
            </button>
          ))}
        </nav>
        <Folder
          key={prefix}
          prefix={prefix}
          round={`${round} ${hasQuorum}`}
          selected={selected}
          onOpen={setPrefix}
          onSelect={setSelected}
        />
      </Card>
      <div class="stack">
        {selected !== undefined && <Value key={selected} name={selected} onChanged={refresh} />}
        {hasQuorum && <Live prefix={prefix} />}
      </div>
    </div>
  );
}
