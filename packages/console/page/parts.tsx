/** Small parts that several screens use. */
import { counted } from "@quorate/doctor/finding";
import { type ComponentChildren, type Context, createContext, type JSX } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import type { CanLose, PageNumbers, StepRow } from "../src/messages.ts";
import { leasesHref } from "./route.ts";
import { OfflineError, type Polled } from "./server.ts";

export const hasAnyZone = (members: readonly { readonly zone: string }[]): boolean =>
  members.some(({ zone }) => zone !== "");

export const toleranceCell = ({ members, zones }: CanLose, hasZones: boolean): string =>
  `${counted(members, "member")}${hasZones ? `, ${counted(zones, "zone")}` : ""}`;

export function Card({
  title,
  actions,
  focus,
  children,
}: {
  title: string;
  actions?: ComponentChildren;
  /** Names what the user has opened. Each new name scrolls the head of the card into the window. */
  focus?: string | undefined;
  children: ComponentChildren;
}): JSX.Element {
  const card = useRef<HTMLElement>(null);
  useEffect(() => {
    const top = card.current?.getBoundingClientRect().top ?? 0;
    if (focus !== undefined && (top < 0 || top > innerHeight / 2)) card.current?.scrollIntoView();
  }, [focus]);
  return (
    <section class="card" aria-label={title} ref={card}>
      <header>
        <h2>{title}</h2>
        {actions !== undefined && <div class="row">{actions}</div>}
      </header>
      {children}
    </section>
  );
}

export const LeaseLink = ({ id, ...route }: { id: string; pages?: PageNumbers }): JSX.Element => (
  <a href={leasesHref({ ...route, lease: id })}>{id}</a>
);

/** The refusal of the user that the top of the page tells. The cards do not repeat it. */
export const ToldRefusal: Context<Error | undefined> = createContext<Error | undefined>(undefined);

export function Problem({ error }: { error: Error | undefined }): JSX.Element | null {
  const told = useContext(ToldRefusal);
  // The top of the page tells that it is offline.
  if (error === undefined || error instanceof OfflineError || error.message === told?.message) return null;
  return (
    <p class="problem" role="alert">
      {error.message}
    </p>
  );
}

export const Loading = (): JSX.Element => (
  <p class="quiet" role="status">
    Loading…
  </p>
);

/** Shows an answer, its error, or that it is awaited. */
export function Loaded<Value>({
  from,
  children,
}: {
  from: Polled<Value>;
  children: (value: Value) => ComponentChildren;
}): JSX.Element {
  const { value, error } = from;
  return (
    <>
      <Problem error={error} />
      {error !== undefined && value !== undefined && <p class="quiet">This is the last known state.</p>}
      {value === undefined ? error === undefined && <Loading /> : children(value)}
    </>
  );
}

/** A long command scrolls, and is copied whole. */
export function CommandBox({ text }: { text: string }): JSX.Element {
  const [copied, setCopied] = useState<string>();
  const copy = (): void =>
    void navigator.clipboard.writeText(text).then(
      () => setCopied(text),
      () => undefined,
    );
  return (
    <div class="command">
      <code tabIndex={0}>{text.split(/(\s+)/).map((part, at) => (at % 2 === 0 ? <span>{part}</span> : part))}</code>
      <button type="button" onClick={copy}>
        {copied === text ? "Copied" : "Copy"}
      </button>
    </div>
  );
}

export function DataTable({
  columns,
  children,
}: {
  columns: readonly string[];
  children: ComponentChildren;
}): JSX.Element {
  const labels = Object.fromEntries(columns.map((name, at) => [`--column-${at + 1}`, JSON.stringify(name)]));
  return (
    <div class="scrolling">
      <table style={labels}>
        <thead>
          <tr>{columns.map((name) => (name === "" ? <td /> : <th scope="col">{name}</th>))}</tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}

/** @param done undefined for a plan that has not begun. */
export function StepList({
  steps,
  hasZones,
  done,
}: {
  steps: readonly StepRow[];
  hasZones: boolean;
  done?: number;
}): JSX.Element {
  const stateOf = (at: number): string =>
    done === undefined ? "" : at < done ? "✓ done" : at === done ? "▶ now" : "later";
  return (
    <DataTable columns={[...(done === undefined ? [] : ["State"]), "Step", "Voters", "Can lose", "Undo"]}>
      {steps.map(({ description, voters, outgoing, canLose, isReversible }, at) => (
        <tr aria-current={at === done ? "step" : undefined}>
          {done !== undefined && <td class="tight">{stateOf(at)}</td>}
          <td>{description}</td>
          <td>
            {[outgoing, voters]
              .filter((half) => half.length > 0)
              .map((half) => half.join(", "))
              .join(" and ")}
          </td>
          <td class={canLose.members === 0 ? "tight warn" : "tight"}>{toleranceCell(canLose, hasZones)}</td>
          <td>{isReversible === undefined ? "" : isReversible ? "yes" : "no"}</td>
        </tr>
      ))}
    </DataTable>
  );
}
