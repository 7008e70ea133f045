/** The keys as a tree by slashes, one folder and one page at a time. */
import { counted } from "@quorate/doctor/finding";
import type { JSX } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import { encodeText, escaped, fromBase64, joinBase64, shown, textOf, toBase64 } from "./bytes.ts";
import { Propose } from "./confirm.tsx";
import { Card, Loaded, DataTable, Problem } from "./parts.tsx";
import { ReadableKeys } from "./rights.tsx";
import { inFolder, keysHref, type KeysRoute, navigate, replaceRoute } from "./route.ts";
import { UserRefusedError, usePolled } from "./server.ts";
import { Value } from "./value.tsx";

/** Returns the folders above a prefix, and the prefix itself. */
function pathOf(prefix: string): string[] {
  const bytes = fromBase64(prefix);
  const ends = [...bytes.keys()].filter((at) => bytes[at] === 0x2f || at === bytes.length - 1);
  return ["", ...ends.map((at) => toBase64(bytes.subarray(0, at + 1)))];
}

/** Returns a folder as the start of a key that the user types. Other bytes than visible text are shown as escapes. */
function typedStartOf(folder: string): string {
  const text = textOf(fromBase64(folder));
  return text !== undefined && text === escaped(text) ? text : shown(folder);
}

const typingPauseMs = 200;

function emptyText(prefix: string, filter: string, hasPrevious: boolean, hasNext: boolean): string {
  if (hasNext) return "No name matches so far. Next continues the search.";
  if (hasPrevious) return "No further name matches.";
  if (filter !== "") return "No name in this folder matches the filter.";
  return prefix === "" ? "The store is empty. Type a key above to create it." : "No key begins like this.";
}

interface FolderProps {
  readonly route: KeysRoute;
  readonly round: string;
  /** Learns whether the user may not read this folder. */
  readonly onDenied: (isDenied: boolean) => void;
}

/** One page of a folder. @param listed the route whose page and filter are shown. */
function Children({ route, listed, round, onDenied }: FolderProps & { listed: KeysRoute }): JSX.Element {
  const { folder: prefix, filter, starts } = listed;
  const start = starts.at(-1);
  const page = usePolled("keys", { prefix, from: start && joinBase64(prefix, start), filter }, 5000, round);
  const turnTo = (pages: readonly string[]): void => navigate(keysHref({ ...route, starts: pages }));
  const inside = (key: string): string => toBase64(fromBase64(key).subarray(fromBase64(prefix).length));
  const rights = page.value?.rights;
  useEffect(() => onDenied(rights !== undefined), [rights]);
  // A search may end with an empty page. Any other empty page has lost its keys, and gives way to the previous one.
  const filled = useRef<string>(undefined);
  const { value, error } = page;
  if (value !== undefined && value.children.length > 0) filled.current = `${start} ${filter}`;
  const isEmpty = value?.children.length === 0 && value.next === undefined && (rights ?? error) === undefined;
  const isGone =
    isEmpty && start !== undefined && listed === route && (filter === "" || filled.current === `${start} ${filter}`);
  useEffect(() => {
    if (isGone) replaceRoute(keysHref({ ...route, starts: starts.slice(0, -1) }));
  }, [isGone, start]);
  // After a denial, the last rights no longer hold.
  if (rights !== undefined && page.error instanceof UserRefusedError) return <Problem error={page.error} />;
  if (rights !== undefined) return <Loaded from={page}>{() => <ReadableKeys {...rights} />}</Loaded>;
  // After a search, the names stay whole.
  const skipped = fromBase64(prefix).lastIndexOf(0x2f) + 1;
  return (
    <Loaded from={isGone ? {} : page}>
      {({ children, next, survivor }) => (
        <>
          {survivor !== undefined && (
            <p class="warn" role="status">
              This is the copy of {survivor.label} at revision {survivor.revision}. It may lack the last writes.
            </p>
          )}
          {children.length === 0 && page.error === undefined && (
            <p class="quiet">{emptyText(prefix, filter, starts.length > 0, next !== undefined)}</p>
          )}
          <ul class="tree">
            {children.map(({ key, isFolder }) => (
              <li key={key}>
                <a
                  href={keysHref(isFolder ? inFolder(route, key) : { ...route, key, revision: 0 })}
                  class={isFolder ? "folder" : ""}
                  aria-current={!isFolder && key === route.key}
                >
                  {shown(key, skipped) || "(the folder's own key)"}
                </a>
              </li>
            ))}
          </ul>
          {(starts.length > 0 || next !== undefined) && (
            <div class="row">
              <button type="button" disabled={starts.length === 0} onClick={() => turnTo(starts.slice(0, -1))}>
                ← Previous
              </button>
              <span class="quiet">Page {starts.length + 1}</span>
              <button
                type="button"
                disabled={next === undefined}
                onClick={() => next && turnTo([...starts, inside(next)])}
              >
                Next →
              </button>
            </div>
          )}
        </>
      )}
    </Loaded>
  );
}

function Folder(folder: FolderProps): JSX.Element {
  const { route } = folder;
  // The list waits for a pause in the typing.
  const [beforeTyping, setBeforeTyping] = useState<KeysRoute>();
  useEffect(() => {
    const timer = setTimeout(() => setBeforeTyping(undefined), typingPauseMs);
    return () => clearTimeout(timer);
  }, [route.filter, beforeTyping]);
  const onType = (filter: string): void => {
    setBeforeTyping(beforeTyping ?? route);
    replaceRoute(keysHref({ ...route, filter, starts: [] }));
  };
  return (
    <>
      <input
        type="search"
        aria-label="Filter this folder"
        placeholder="Filter this folder"
        spellcheck={false}
        value={route.filter}
        onInput={(event) => onType(event.currentTarget.value)}
      />
      <Children {...folder} listed={beforeTyping ?? route} />
    </>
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
            <DataTable columns={["Revision", "Change", "Key"]}>
              {changes.slice(0, 12).map(({ revision, type, key }) => (
                <tr>
                  <td>{revision}</td>
                  <td>{type}</td>
                  <td>
                    <code>{shown(key)}</code>
                  </td>
                </tr>
              ))}
            </DataTable>
          )
        }
      </Loaded>
    </Card>
  );
}

export function KeysScreen({ route, hasQuorum }: { route: KeysRoute; hasQuorum: boolean }): JSX.Element {
  const propose = useContext(Propose);
  const { folder: prefix, key: selected, filter } = route;
  const start = typedStartOf(prefix);
  const [edit, setEdit] = useState<{ readonly prefix: string; readonly text: string }>();
  const typed = edit?.prefix === prefix ? edit.text : start;
  const typedKey = typed.startsWith(start)
    ? joinBase64(prefix, encodeText(typed.slice(start.length)))
    : encodeText(typed);
  useEffect(() => setEdit((old) => (old?.prefix === prefix ? old : undefined)), [prefix]);
  const [round, setRound] = useState(0);
  const refresh = (): void => setRound((old) => old + 1);
  const [isDenied, setDenied] = useState(false);
  const path = pathOf(prefix);
  const find = (event: Event): void => {
    event.preventDefault();
    navigate(keysHref(inFolder(route, typedKey)));
  };
  const remove = prefix !== "" && !isDenied && (
    <button
      type="button"
      disabled={filter !== ""}
      title={
        filter === "" ? undefined : "This would also delete the keys that the filter hides. Clear the filter first."
      }
      onClick={() => propose({ kind: "delete", key: prefix, isPrefix: true })}
    >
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
            onInput={(event) => setEdit({ prefix, text: event.currentTarget.value })}
          />
          <button type="submit">Find</button>
          <button
            type="button"
            disabled={typed === ""}
            onClick={() => navigate(keysHref({ ...route, key: typedKey, revision: 0 }))}
          >
            Open or create
          </button>
        </form>
        <nav class="path" aria-label="Folder">
          {path.map((folder, at) => (
            <a href={keysHref(inFolder(route, folder))} aria-current={folder === prefix}>
              {at === 0 ? "All keys" : shown(folder, fromBase64(path[at - 1] ?? "").length)}
            </a>
          ))}
        </nav>
        <Folder key={prefix} route={route} round={`${round} ${hasQuorum}`} onDenied={setDenied} />
      </Card>
      <div class={selected === undefined ? "stack" : "stack opened"}>
        {selected !== undefined && (
          <Value key={selected} name={selected} route={route} hasQuorum={hasQuorum} onReload={refresh} />
        )}
        {hasQuorum && !isDenied && <Live prefix={prefix} />}
      </div>
    </div>
  );
}
