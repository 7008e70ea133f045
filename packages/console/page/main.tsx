/** The page of `quorate console`. Everything from the cluster is rendered as text, never as markup. */
import "uplot/dist/uPlot.min.css";
import "./style.css";
import { type JSX, render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { refusedUserText } from "../src/messages.ts";
import { ClientsScreen } from "./clients.tsx";
import { Confirm, Propose, type PendingChange } from "./confirm.tsx";
import { KeysScreen } from "./keys.tsx";
import { LeasesScreen } from "./leases.tsx";
import { MembersScreen } from "./members.tsx";
import { ToldRefusal } from "./parts.tsx";
import { Findings, QuorumScreen } from "./quorum.tsx";
import { useRoute } from "./route.ts";
import { OfflineError, SentChanges, UnavailableError, usePolled, UserRefusedError } from "./server.ts";
import { SpaceScreen } from "./space.tsx";
import { UndoOffer } from "./undo.tsx";

const screens = {
  quorum: "Quorum",
  members: "Change members",
  keys: "Keys",
  leases: "Locks and leases",
  space: "Space",
  clients: "Clients",
} as const;
type Screen = keyof typeof screens;

function failureHeadline(error: Error): string {
  if (error instanceof OfflineError) return "The connection to the console is lost";
  if (error instanceof UserRefusedError) return "The cluster refuses the user of the console";
  return error instanceof UnavailableError ? "No member tells its status" : "The console cannot read the status";
}

function LostConnection({ error, hasOld }: { error: Error; hasOld: boolean }): JSX.Element {
  return (
    <section class="verdict bad" role="alert">
      <span class="mark" aria-hidden="true">
        ?
      </span>
      <div>
        <h1>{failureHeadline(error)}</h1>
        <p class="lines">{error.message}</p>
        {error instanceof UserRefusedError && error.message !== refusedUserText && <p>{refusedUserText}</p>}
        <p class="quiet">The page keeps trying.{hasOld && " What it shows below is the last known state."}</p>
      </div>
    </section>
  );
}

function App(): JSX.Element {
  const [route, moves] = useRoute();
  const screen = Object.hasOwn(screens, route.screen) ? (route.screen as Screen) : "quorum";
  const [request, setRequest] = useState<PendingChange>();
  const [sent, setSent] = useState(0);
  // A deletion can end after Back has shown another screen, which then offers the undo too.
  const [hasDeletedHere, setDeletedHere] = useState(false);
  useEffect(() => setDeletedHere(false), [route.screen]);
  // A joint configuration may last less than a second.
  const [isChanging, setChanging] = useState(false);
  const { value: state, error } = usePolled("state", {}, isChanging ? 150 : 1000, Number(request === undefined));
  useEffect(() => setChanging(state?.operation !== undefined), [state]);
  const health = usePolled("health", {}, 1600, sent);
  const content =
    state &&
    {
      quorum: () => <QuorumScreen state={state} health={health} isStale={error !== undefined} />,
      members: () => <MembersScreen state={state} />,
      keys: () => <KeysScreen route={route} hasQuorum={state.hasQuorum} />,
      leases: () => <LeasesScreen route={route} />,
      space: () => <SpaceScreen health={health} />,
      clients: () => <ClientsScreen />,
    }[screen]();
  return (
    <Propose.Provider value={(change, onDone, before) => setRequest({ change, onDone, before })}>
      <header class="top">
        <strong class="brand">Quorate</strong>
        <nav aria-label="Screens">
          {Object.entries(screens).map(([name, title]) => (
            <a href={`#${name}`} aria-current={name === screen ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
        {state !== undefined && (
          <span class="quiet">
            cluster <code>{state.clusterId}</code>{" "}
            <span class="badge">{state.allowsChanges ? "changes allowed" : "read-only"}</span>
          </span>
        )}
      </header>
      <main>
        {error !== undefined && <LostConnection error={error} hasOld={state !== undefined} />}
        {error === undefined && state === undefined && (
          <p class="quiet" role="status">
            Asking the cluster…
          </p>
        )}
        {error === undefined && state?.hasQuorum === false && state.quorumDoubt === "" && screen !== "quorum" && (
          <p class="problem" role="alert">
            The cluster has no quorum, so it can neither write nor read current data.{" "}
            <a href="#quorum">See what to do.</a>
          </p>
        )}
        {error !== undefined && !(error instanceof UserRefusedError) && state === undefined && (
          <Findings health={health} />
        )}
        <SentChanges.Provider value={sent}>
          {(screen === "keys" || hasDeletedHere) && <UndoOffer />}
          <ToldRefusal.Provider value={error instanceof UserRefusedError ? error : undefined}>
            <div class={error === undefined ? "stack" : "stack stale"}>{content}</div>
          </ToldRefusal.Provider>
        </SentChanges.Provider>
      </main>
      {request !== undefined && (
        <Confirm
          request={request}
          allowsChanges={state?.allowsChanges === true}
          moves={moves}
          onEnded={(isApplied) => {
            setSent((old) => old + 1);
            if (isApplied) setDeletedHere(request.change.kind === "delete");
          }}
          onClose={() => setRequest(undefined)}
        />
      )}
    </Propose.Provider>
  );
}

render(<App />, document.body);
