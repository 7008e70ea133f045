/** Plans a change of members, and follows it. */
import {
  cancelledReason,
  shellWord,
  type CatchUp,
  lagAdvice,
  transferProgress,
  unitScript,
  unitScriptIntro,
} from "@quorate/api";
import { sizeText } from "@quorate/doctor/finding";
import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";
import type { ClusterState, OperationRow } from "../src/messages.ts";
import { Propose } from "./confirm.tsx";
import { Figure } from "./figure.tsx";
import { Card, CommandBox, hasAnyZone, Loaded, StepList, DataTable } from "./parts.tsx";
import { usePolled } from "./server.ts";

const modes = ["Replace", "Add", "Remove"] as const;

function Form({ members, hasQuorum }: ClusterState): JSX.Element {
  const propose = useContext(Propose);
  const [mode, setMode] = useState<(typeof modes)[number]>("Replace");
  const [chosen, setChosen] = useState("");
  const [add, setAdd] = useState<{ name: string; peerUrl: string; zone?: string }>({ name: "", peerUrl: "" });
  const old = mode === "Add" ? undefined : members.find(({ id }) => id === chosen);
  const zone = add.zone ?? old?.zone ?? "";
  const submit = (event: Event): void => {
    event.preventDefault();
    propose({ kind: "members", add: mode === "Remove" ? undefined : { ...add, zone }, remove: old?.id });
  };
  const field = (label: string, name: keyof typeof add, value: string, placeholder: string): JSX.Element => (
    <label>
      {label}
      <input
        value={value}
        placeholder={placeholder}
        required={name !== "zone"}
        spellcheck={false}
        onInput={(event) => setAdd({ ...add, [name]: event.currentTarget.value })}
      />
    </label>
  );
  return (
    <Card title="Change members">
      <form onSubmit={submit}>
        <div class="switch" role="group" aria-label="Kind of change">
          {modes.map((name) => (
            <button type="button" aria-pressed={name === mode} onClick={() => setMode(name)}>
              {name}
            </button>
          ))}
        </div>
        {mode !== "Add" && (
          <label>
            Member that leaves
            <select required value={old?.id ?? ""} onChange={(event) => setChosen(event.currentTarget.value)}>
              <option value="">Choose…</option>
              {members.map(({ id, label, state }) => (
                <option key={id} value={id}>{`${label} (${state})`}</option>
              ))}
            </select>
          </label>
        )}
        {mode !== "Remove" && [
          field("Name of the new member", "name", add.name, "m4"),
          field("Its peer URL", "peerUrl", add.peerUrl, "http://10.0.0.4:2380"),
          field("Its zone", "zone", zone, "optional"),
        ]}
        <div class="row">
          <button type="submit" class="primary" disabled={!hasQuorum}>
            Show the plan
          </button>
          {!hasQuorum && <span class="quiet">Members can change only with a quorum.</span>}
        </div>
      </form>
    </Card>
  );
}

function CatchUpBar({ member, unit, done, total, transfer }: CatchUp): JSX.Element {
  if (transfer?.totalBytes) {
    return (
      <label>
        {member}: {transferProgress(transfer)}
        <progress value={transfer.sentBytes} max={transfer.totalBytes} />
        {transfer.obstacle !== "" && lagAdvice(transfer)}
      </label>
    );
  }
  return (
    <label>
      {member} has{" "}
      {unit === "bytes"
        ? `${sizeText(done)} of ${sizeText(total)}`
        : `${done.toLocaleString("en-US")} of ${total.toLocaleString("en-US")} entries`}
      <progress value={done} max={total} />
    </label>
  );
}

function Progress({ operation, state }: { operation: OperationRow; state: ClusterState }): JSX.Element {
  const { edits, steps, stepsDone, waitingFor, catchUps } = operation;
  const propose = useContext(Propose);
  const awaited = state.members.filter((member) => member.state === "unstarted");
  const canCancel = steps[stepsDone]?.isReversible !== false;
  return (
    <Card
      title="Running change"
      actions={
        <>
          {!canCancel && <span class="quiet">This step cannot be undone.</span>}
          <button type="button" disabled={!canCancel} onClick={() => propose({ kind: "cancel" })}>
            Cancel the change
          </button>
        </>
      }
    >
      <p>
        <code>{edits}</code>
      </p>
      <StepList steps={steps} hasZones={hasAnyZone([...state.members, ...operation.additions])} done={stepsDone} />
      {waitingFor !== "" && <p role="status">Waiting: {waitingFor}</p>}
      {catchUps.map((catchUp) => (
        <CatchUpBar {...catchUp} />
      ))}
      {awaited.map(({ label, peerUrls }) => {
        const { name = label, zone = "" } = operation.additions.find(({ peerUrl }) => peerUrls.includes(peerUrl)) ?? {};
        const words = [
          ...state.newMachineWords,
          "--name",
          name,
          "--initial-advertise-peer-urls",
          peerUrls.join(),
          ...(zone === "" ? [] : ["--zone", zone]),
        ];
        return (
          <>
            <p>
              {state.isForUnit
                ? unitScriptIntro(name)
                : `Start ${name} on its machine, with its --data-dir. For etcd, use --initial-cluster-state=existing instead.`}
            </p>
            <CommandBox text={state.isForUnit ? unitScript(words) : words.map(shellWord).join(" ")} />
          </>
        );
      })}
    </Card>
  );
}

export function MembersScreen({ state }: { state: ClusterState }): JSX.Element {
  const { members, hasQuorum, operation } = state;
  const history = usePolled("history", {}, 2000, Number(operation === undefined));
  return (
    <>
      <div class="columns">
        <Card title="Members now">
          <Figure members={members} hasQuorum={hasQuorum} />
        </Card>
        {operation === undefined ? <Form {...state} /> : <Progress operation={operation} state={state} />}
      </div>
      <Card title="History">
        <Loaded from={history}>
          {(rows) =>
            rows.length === 0 ? (
              <p class="quiet">No change of members is recorded. etcd records none.</p>
            ) : (
              <DataTable columns={["Started", "Change", "By", "Outcome"]}>
                {rows.map(({ startedAtMs, edits, requestedBy, state: outcome, reason }) => (
                  <tr>
                    <td class="tight">{startedAtMs === 0 ? "–" : new Date(startedAtMs).toLocaleString()}</td>
                    <td>
                      <code>{edits}</code>
                    </td>
                    <td>{requestedBy || "–"}</td>
                    <td>
                      {outcome}
                      {reason !== "" && reason !== cancelledReason && `: ${reason}`}
                    </td>
                  </tr>
                ))}
              </DataTable>
            )
          }
        </Loaded>
      </Card>
    </>
  );
}
