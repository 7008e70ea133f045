/** One key: its value as text, JSON or hex, and its versions. */
import type { JSX } from "preact";
import { useContext, useMemo, useState } from "preact/hooks";
import type { ValueVersion } from "../src/messages.ts";
import { encodeText, fromBase64, hexOf, parseHex, shown, textOf, toBase64 } from "./bytes.ts";
import { Propose } from "./confirm.tsx";
import { Card, Loaded } from "./parts.tsx";
import { keysHref, type KeysRoute, mayDiscardDraft, useDraftGuard } from "./route.ts";
import { usePolled } from "./server.ts";
import { Versions } from "./versions.tsx";

type Form = "Text" | "JSON" | "Hex";

/** Indents JSON, and leaves its numbers and strings as they are. Returns undefined for another text. */
function indented(text: string): string | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  const line = (): string => `\n${"  ".repeat(Math.min(depth, 40))}`;
  return text.replaceAll(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") depth -= 1;
    if (token === "{" || token === "[" || token === ",") return token + line();
    return token === "}" || token === "]" ? line() + token : token === ":" ? ": " : token.trim();
  });
}

function Editor({
  name,
  latest,
  isOld,
  onSaved,
  onDeleted,
}: {
  name: string;
  latest: ValueVersion | null;
  isOld: boolean;
  onSaved: () => void;
  onDeleted: () => void;
}): JSX.Element {
  const propose = useContext(Propose);
  // A draft keeps the version that it began with, so that saving it cannot overwrite a newer one.
  const [draft, setDraft] = useState<{ readonly text: string; readonly base: ValueVersion | null }>();
  const found = draft === undefined ? latest : draft.base;
  const edited = draft?.text;
  const forms = useMemo((): Record<Form, (() => string) | undefined> => {
    const bytes = fromBase64(found?.value ?? "");
    const text = textOf(bytes);
    const json = text && indented(text);
    // A text area would turn a carriage return into a line feed.
    const isText = text !== undefined && !/[^\P{Cc}\n\t]/u.test(text);
    return { Text: isText ? () => text : undefined, JSON: json ? () => json : undefined, Hex: () => hexOf(bytes) };
  }, [found?.value]);
  const [chosen, setForm] = useState<Form>("Text");
  const form = [chosen, "Text" as const].find((one) => forms[one] !== undefined) ?? "Hex";
  const stored = useMemo(() => forms[form]?.() ?? "", [forms, form]);
  const text = edited ?? stored;
  useDraftGuard(text !== stored);
  const isValid =
    edited === undefined || (form === "Hex" ? parseHex(text) : form === "JSON" ? indented(text) : text) !== undefined;
  const save = (): void => {
    const value = form === "Hex" ? toBase64(parseHex(text) ?? new Uint8Array()) : encodeText(text);
    propose(
      { kind: "save", key: name, value, modRevision: found?.modRevision ?? 0, lease: found?.lease },
      onSaved,
      found?.value,
    );
  };
  return (
    <>
      <div class="row">
        <div class="switch" role="group" aria-label="Form of the value">
          {(["Text", "JSON", "Hex"] as const).map((one) => (
            <button
              type="button"
              aria-pressed={one === form}
              disabled={one !== form && (forms[one] === undefined || edited !== undefined)}
              onClick={() => setForm(one)}
            >
              {one}
            </button>
          ))}
        </div>
        <span class="quiet">
          {found === null
            ? `This key ${isOld ? "did" : "does"} not exist.`
            : `Version ${found.version}, written at revision ${found.modRevision}${found.lease === undefined ? "" : `, lease ${found.lease}`}`}
        </span>
      </div>
      <textarea
        aria-label="Value"
        aria-invalid={!isValid}
        rows={Math.max(4, Math.min(10, text.split("\n", 10).length + Math.floor(text.length / 60)))}
        spellcheck={false}
        readOnly={isOld}
        value={text}
        onInput={(event) => setDraft({ text: event.currentTarget.value, base: found })}
      />
      {found?.modRevision !== latest?.modRevision && (
        <p class="warn" role="status">
          This key was {latest === null ? "deleted" : "changed"} while you edited it. Reload discards your text.
        </p>
      )}
      {!isOld && (
        <div class="row">
          <button
            type="button"
            class="primary"
            disabled={!isValid || (edited === undefined && found !== null)}
            onClick={save}
          >
            Save…
          </button>
          {found !== null && (
            <button type="button" onClick={() => propose({ kind: "delete", key: name, isPrefix: false }, onDeleted)}>
              Delete…
            </button>
          )}
          {!isValid && (
            <span class="bad" role="status">
              This is not valid {form}.
            </span>
          )}
        </div>
      )}
    </>
  );
}

export function Value({
  name,
  route,
  hasQuorum,
  onChanged,
}: {
  name: string;
  route: KeysRoute;
  hasQuorum: boolean;
  onChanged: () => void;
}): JSX.Element {
  const { revision } = route;
  const [round, setRound] = useState(0);
  // A value can be large. So the page asks often for its revision, and reads it at once only after a change.
  const { value: modRevision } = usePolled("modRevision", { key: name }, 1000, round);
  const version = usePolled("key", { key: name, revision }, 10_000, `${round} ${modRevision}`);
  const reload = (): void => {
    setRound(round + 1);
    onChanged();
  };
  const actions = (
    <button type="button" onClick={() => mayDiscardDraft() && reload()}>
      Reload
    </button>
  );
  return (
    <>
      <Card title={shown(name)} actions={actions}>
        {revision > 0 && (
          <p class="warn" role="status">
            This is the value at revision {revision}.{" "}
            <a href={keysHref({ ...route, revision: 0 })}>Open the current value</a>
          </p>
        )}
        <Loaded from={version}>
          {(one) => (
            <Editor
              key={`${revision} ${round}`}
              name={name}
              latest={one}
              isOld={revision > 0}
              onSaved={reload}
              onDeleted={onChanged}
            />
          )}
        </Loaded>
      </Card>
      {hasQuorum && modRevision !== undefined && (
        <Versions key={round} name={name} modRevision={modRevision} route={route} />
      )}
    </>
  );
}
