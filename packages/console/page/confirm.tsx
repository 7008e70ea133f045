/** Every change passes this dialog: it shows the effects and the equal command first. */
import { createContext, type Context, type JSX } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { ClusterChange } from "../src/messages.ts";
import { escaped } from "./bytes.ts";
import { ValueDiff } from "./difference.tsx";
import { CommandBox, Loaded, StepList } from "./parts.tsx";
import { ask, LostResponseError, NewerWritesError, usePolled } from "./server.ts";
import { brokenJsonFault } from "./value-forms.ts";

export interface PendingChange {
  readonly change: ClusterChange;
  readonly onDone?: (() => void) | undefined;
  /** The value that a save replaces, in base64. */
  readonly before?: string | undefined;
}

type Opener = (change: ClusterChange, onDone?: () => void, before?: string) => void;

/** Opens the dialog. */
export const Propose: Context<Opener> = createContext<Opener>(() => undefined);

export function Confirm({
  request,
  allowsChanges,
  moves,
  onEnded,
  onClose,
}: {
  request: PendingChange;
  allowsChanges: boolean;
  /** From `useRoute`. */
  moves: number;
  onEnded: (isApplied: boolean) => void;
  onClose: () => void;
}): JSX.Element {
  const { change, onDone, before = "" } = request;
  const dialog = useRef<HTMLDialogElement>(null);
  const preview = usePolled("preview", { change });
  const [run, setRun] = useState<"waiting" | "running" | Error>("waiting");
  useEffect(() => dialog.current?.showModal(), []);
  // Back leaves the screen that the dialog belongs to. A running change keeps its dialog, which will show its outcome.
  const openedAt = useRef(moves);
  useEffect(() => {
    if (moves !== openedAt.current && run !== "running") dialog.current?.close();
  }, [moves]);
  const isUnknown = run instanceof LostResponseError;
  // A save compares first, and succeeds if the key has the value already.
  const mayRepeat = isUnknown && change.kind === "save";
  const mayForce = run instanceof NewerWritesError && change.kind === "delete";
  const jsonFault = useMemo(
    () => (change.kind === "save" ? brokenJsonFault(before, change.value) : undefined),
    [before, change],
  );
  const verb = jsonFault === undefined ? "Apply" : "Save anyway";
  const apply = (wanted: ClusterChange): void => {
    setRun("running");
    ask("change", { change: wanted, basis: preview.value?.basis ?? "" }).then(
      () => {
        onEnded(true);
        onDone?.();
        dialog.current?.close();
      },
      (error: unknown) => {
        onEnded(false);
        setRun(error as Error);
      },
    );
  };
  return (
    <dialog
      ref={dialog}
      onClose={onClose}
      onCancel={(event) => run === "running" && event.preventDefault()}
      aria-labelledby="confirm-title"
    >
      <h2 id="confirm-title">
        {preview.value?.title ?? (preview.error === undefined ? "Checking the change" : "This change is not possible")}
      </h2>
      <Loaded from={preview}>
        {({ effects, steps, hasZones = false, difference, command }) => (
          <>
            {steps !== undefined && <StepList steps={steps} hasZones={hasZones} />}
            {jsonFault !== undefined && (
              <p class="problem warn" role="alert">
                The stored value is valid JSON, but the new one is not. Programs that read it may fail.
                {`\n${escaped(jsonFault)}`}
              </p>
            )}
            {change.kind === "save" && <ValueDiff before={before} after={change.value} />}
            {difference !== undefined && (
              <pre class="difference" tabIndex={0}>
                {difference.join("\n")}
              </pre>
            )}
            {effects.map((effect) => (
              <p>{effect}</p>
            ))}
            <CommandBox text={command} />
          </>
        )}
      </Loaded>
      {isUnknown && (
        <p class="problem warn" role="status">
          The outcome is unknown, so this change may have happened.{" "}
          {mayRepeat ? "It is safe to apply it again." : "Look at its effect before you repeat it."}
          {`\n${run.message}`}
        </p>
      )}
      {run instanceof Error && !isUnknown && (
        <p class="problem" role="alert">
          {run.message}
        </p>
      )}
      <footer class="row">
        {!allowsChanges && (
          <span class="quiet">This console is read-only. Run the command, or start it with --allow-changes.</span>
        )}
        {mayForce && (
          <button type="button" class="danger" onClick={() => apply({ ...change, isForced: true })}>
            Delete anyway
          </button>
        )}
        <button type="button" autofocus disabled={run === "running"} onClick={() => dialog.current?.close()}>
          Close
        </button>
        {allowsChanges && (
          <button
            type="button"
            class="primary"
            disabled={preview.value === undefined || (run !== "waiting" && !mayRepeat)}
            onClick={() => apply(change)}
          >
            {run === "running" ? "Working…" : verb}
          </button>
        )}
      </footer>
    </dialog>
  );
}
