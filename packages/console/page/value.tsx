/** One key: its value as text, JSON or hex, and its versions. */
import type { JSX } from "preact";
import { useContext, useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { ValueVersion, VersionRow } from "../src/messages.ts";
import { shown } from "./bytes.ts";
import { Propose } from "./confirm.tsx";
import { ValueDiff } from "./difference.tsx";
import { Card, LeaseLink, Loaded, Loading, Problem } from "./parts.tsx";
import { keysHref, type KeysRoute, mayDiscardDraft, navigate, useDraftGuard } from "./route.ts";
import { usePolled } from "./server.ts";
import { editedValue, formsOf, isValidIn, type ValueForm } from "./value-forms.ts";
import { Versions } from "./versions.tsx";

interface Draft {
  /** The version that the draft began with, so that saving it cannot overwrite a newer one. */
  readonly base: ValueVersion | null;
  /** An old version that replaces the value of `base`. */
  readonly loaded?: VersionRow;
  /** Undefined until the user types. */
  readonly text?: string;
}

/** The style sheet limits the height. */
function fitToText(area: HTMLTextAreaElement | null): void {
  if (area === null) return;
  // The page is shorter for a moment, which would move it.
  const top = scrollY;
  const { scrollTop } = area;
  area.style.height = "auto";
  area.style.height = `${area.scrollHeight + area.offsetHeight - area.clientHeight}px`;
  area.scrollTop = scrollTop;
  scrollTo({ top });
}

function Editor({
  name,
  latest,
  isOld,
  isOutdated,
  toLoad,
  onLoaded,
  onSaved,
}: {
  name: string;
  latest: ValueVersion | null;
  isOld: boolean;
  /** `latest` may lack the last change of this page. */
  isOutdated: boolean;
  toLoad: VersionRow | undefined;
  onLoaded: () => void;
  onSaved: () => void;
}): JSX.Element {
  const propose = useContext(Propose);
  const [draft, setDraft] = useState<Draft>();
  const found = draft === undefined ? latest : draft.base;
  const edited = draft?.text;
  const original = (draft?.loaded ?? found)?.value ?? "";
  const { texts: forms, isBinary, hasCrLf } = useMemo(() => formsOf(original), [original]);
  const [chosen, setForm] = useState<ValueForm>("Text");
  const form = forms[chosen] === undefined ? "Text" : chosen;
  const isEscaped = isBinary && form === "Text" && edited === undefined;
  const stored = useMemo(() => forms[form]?.() ?? "", [forms, form]);
  const text = edited ?? stored;
  useDraftGuard(text !== stored);
  const area = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    const fit = (): void => fitToText(area.current);
    fit();
    addEventListener("resize", fit);
    return () => removeEventListener("resize", fit);
  }, [text, isOutdated]);
  useEffect(() => {
    if (toLoad === undefined || isOld || isOutdated) return;
    setDraft({ base: latest, loaded: toLoad });
    onLoaded();
    area.current?.focus();
  }, [toLoad, isOutdated]);
  const valueNow = (): string => (edited === undefined ? original : editedValue(form, edited, original));
  // A save can succeed outside its dialog: its response is lost, or the user runs its command. That is no conflict.
  const proposed = useRef<string>(undefined);
  const hasConflict = found?.modRevision !== latest?.modRevision;
  const isOwnSave = hasConflict && latest !== null && latest.value === proposed.current;
  useLayoutEffect(() => {
    if (!isOwnSave) return;
    proposed.current = undefined;
    setForm(form);
    setDraft(valueNow() === latest.value ? undefined : { ...draft, base: latest });
  }, [isOwnSave]);
  const isValid = edited === undefined || isValidIn(form, edited);
  const save = (): void => {
    const value = valueNow();
    proposed.current = value;
    propose(
      { kind: "save", key: name, value, modRevision: found?.modRevision ?? 0, lease: found?.lease },
      onSaved,
      found?.value,
    );
  };
  const keepText = (): void => {
    // The newer value may have other forms, and the text must keep its meaning.
    setForm(form);
    setDraft({ ...draft, base: latest });
  };
  // Typing would edit a value that this page has just replaced.
  if (isOutdated && draft === undefined) return <Loading />;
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
            : `Version ${found.version}, written at revision ${found.modRevision}`}
          {found?.lease !== undefined && (
            <>
              , lease <LeaseLink id={found.lease} />
            </>
          )}
        </span>
      </div>
      <textarea
        aria-label="Value"
        aria-invalid={!isValid}
        ref={area}
        rows={4}
        spellcheck={false}
        readOnly={isOld || isEscaped}
        value={text}
        onInput={(event) => setDraft({ ...draft, text: event.currentTarget.value, base: found })}
      />
      {isEscaped && <p class="quiet">This value is binary, and is shown with escapes.{isOld || " Edit it as Hex."}</p>}
      {hasCrLf && form !== "Hex" && !isOld && <p class="quiet">This value has Windows line ends. Saving keeps them.</p>}
      {draft?.loaded !== undefined && (
        <p class="warn" role="status">
          The editor has the value of revision {draft.loaded.revision}. It is not saved yet.
        </p>
      )}
      {hasConflict && (
        <>
          <p class="warn" role="status">
            This key was {latest === null ? "deleted" : "changed"} while you edited it. Keep your text to save it in
            place of that change. Reload discards your text.
          </p>
          <ValueDiff before={found?.value ?? ""} after={latest?.value ?? ""} />
          <div class="row">
            <button type="button" onClick={keepText}>
              Keep my text
            </button>
          </div>
        </>
      )}
      {!isOld && (
        <div class="row">
          <button
            type="button"
            class="primary"
            disabled={!isValid || (draft === undefined && found !== null)}
            onClick={save}
          >
            Save…
          </button>
          {found !== null && (
            <button type="button" onClick={() => propose({ kind: "delete", key: name, isPrefix: false })}>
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
  onReload,
}: {
  name: string;
  route: KeysRoute;
  hasQuorum: boolean;
  onReload: () => void;
}): JSX.Element {
  const { revision } = route;
  const [round, setRound] = useState(0);
  // A value can be large. So the page asks often for its revision, and reads it at once only after a change.
  const { value: modRevision } = usePolled("modRevision", { key: name }, 1000, round);
  const version = usePolled("key", { key: name, revision }, 10_000, `${round} ${modRevision}`);
  const reload = (): void => {
    setRound(round + 1);
    onReload();
  };
  const [toLoad, setToLoad] = useState<VersionRow>();
  const load = (row: VersionRow): void => {
    if (!mayDiscardDraft()) return;
    setToLoad(row);
    navigate(keysHref({ ...route, revision: 0 }));
  };
  const actions = (
    <button type="button" onClick={() => mayDiscardDraft() && reload()}>
      Reload
    </button>
  );
  return (
    <>
      <Card title={shown(name)} actions={actions} focus={version.value === undefined ? undefined : name}>
        {revision > 0 && (
          <p class="warn" role="status">
            This is the value at revision {revision}.{" "}
            <a href={keysHref({ ...route, revision: 0 })}>Open the current value</a>
          </p>
        )}
        <Problem error={version.isOutdated === true ? version.error : undefined} />
        <Loaded from={version.isOutdated === true ? { value: version.value } : version}>
          {(one) => (
            <Editor
              key={`${revision} ${round}`}
              name={name}
              latest={one}
              isOld={revision > 0}
              isOutdated={version.isOutdated === true}
              toLoad={toLoad}
              onLoaded={() => setToLoad(undefined)}
              onSaved={reload}
            />
          )}
        </Loaded>
      </Card>
      {hasQuorum && modRevision !== undefined && (
        <Versions key={round} name={name} modRevision={modRevision} route={route} onLoad={load} />
      )}
    </>
  );
}
