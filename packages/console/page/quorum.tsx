/** The first screen: does the cluster write, what can it lose, and which member is the problem? */
import { halvesOf, hasQuorum, lagText, quorumOf, toleranceOf } from "@quorate/api";
import type { Finding } from "@quorate/doctor/finding";
import type { JSX } from "preact";
import { useContext, useState } from "preact/hooks";
import type { ClusterState, Downtime, Health, MemberRow } from "../src/messages.ts";
import { Propose } from "./confirm.tsx";
import { Figure } from "./figure.tsx";
import { isSlow, isWorking, leadObstacleOf, signOf, stateText } from "./member-state.ts";
import { Card, CommandBox, DataTable, hasAnyZone, Loaded, toleranceCell } from "./parts.tsx";
import type { Polled } from "./server.ts";

const marks = { good: "✓", warn: "!", bad: "✕", unknown: "…" };

/** Returns the worst fact. Alarms and a split brain are unknown until doctor has answered. */
function headlineOf(state: ClusterState, health: Health | undefined): [level: keyof typeof marks, text: string] {
  const { members, canLose } = state;
  const has = (...codes: string[]): boolean => health?.findings.some(({ code }) => codes.includes(code)) === true;
  if (has("choice-waits", "split-cluster")) return ["bad", "Split brain: the cluster has two branches"];
  if (!state.hasQuorum)
    return ["bad", state.quorumDoubt === "" ? "No quorum: the cluster cannot write" : "The quorum is unknown"];
  if (state.writeStall !== "") return ["bad", "Writes stand still"];
  if (health === undefined) return ["unknown", "The cluster has a quorum"];
  if (health.alarms.length > 0) return ["bad", "An alarm stops all writes"];
  const [voters = []] = halvesOf(members);
  const isWeak =
    members.some((member) => member.fault !== "" || member.cutFrom !== undefined) ||
    (canLose.members === 0 && voters.length > 1) ||
    health.findings.some(({ code, severity }) => severity === "critical" && code !== "no-tolerance") ||
    has("cluster-key-outdated", "slow-disk", "peer-connections-fail", "frequent-elections", "link-flapping");
  return [isWeak ? "warn" : "good", "The cluster writes"];
}

function Verdict({ state, health }: { state: ClusterState; health: Health | undefined }): JSX.Element {
  const { members, canLose, operation } = state;
  const ill = members.filter(({ fault }) => fault !== "");
  const [voters = []] = halvesOf(members);
  const [level, headline] = headlineOf(state, health);
  const count = `${voters.filter(isWorking).length} of ${voters.length} voters work, and ${quorumOf(voters.length)} are needed.`;
  return (
    <section class={`verdict ${level}`} role="status">
      <span class="mark" aria-hidden="true">
        {marks[level]}
      </span>
      <div>
        <h1>{headline}</h1>
        <p class="lead">
          {state.writeStall ||
            (state.hasQuorum ? `Can lose ${toleranceCell(canLose, hasAnyZone(members))}` : state.quorumDoubt || count)}
        </p>
        {health?.alarms.map((alarm) => (
          <p>
            Alarm: {alarm}. See <a href="#space">Space</a>.
          </p>
        ))}
        {ill.map(({ label, fault }) => (
          <p>
            <strong>{label}</strong> {fault}.
          </p>
        ))}
        {operation !== undefined && (
          <p>
            A <a href="#members">change of members</a> is running: {operation.steps[operation.stepsDone]?.description}
          </p>
        )}
      </div>
    </section>
  );
}

function WhatIf({ state }: { state: ClusterState }): JSX.Element {
  const [clicked, setClicked] = useState<ReadonlySet<string>>(new Set());
  const gone = state.members.filter(({ id }) => clicked.has(id));
  const toggle = (ids: readonly string[]): void =>
    setClicked(
      new Set(
        ids.every((id) => clicked.has(id)) ? [...clicked].filter((id) => !ids.includes(id)) : [...clicked, ...ids],
      ),
    );
  const sets = halvesOf(state.members).map((half) =>
    half.map((member) => ({ ...member, isHealthy: isWorking(member) && !clicked.has(member.id) })),
  );
  const hasZones = hasAnyZone(state.members);
  const result =
    state.hasQuorum && hasQuorum(sets)
      ? `would still write, and could lose ${toleranceCell(toleranceOf(sets), hasZones)} more`
      : "would not write";
  return (
    <Card
      title="Quorum"
      actions={
        gone.length > 0 && (
          <button type="button" onClick={() => setClicked(new Set())}>
            Bring all back
          </button>
        )
      }
    >
      <p class={gone.length === 0 ? "what-if quiet" : "what-if"} role="status">
        {gone.length === 0
          ? `Click a member${hasZones ? " or a zone" : ""} to see what its failure would do. This changes nothing.`
          : `Without ${gone.map(({ label }) => label).join(", ")}, the cluster ${result}.`}
      </p>
      <Figure members={state.members} hasQuorum={state.hasQuorum} away={clicked} onToggle={toggle} />
    </Card>
  );
}

function downText({ sinceMs, isExact }: Downtime): string {
  const since = new Date(sinceMs);
  const day = since.toDateString() === new Date().toDateString() ? "" : `${since.toLocaleDateString()} `;
  return `down since ${day}${since.toLocaleTimeString([], { hourCycle: "h23" })}${isExact ? "" : " or earlier"}`;
}

function MemberLine({ member, isQuorate }: { member: MemberRow; isQuorate: boolean }): JSX.Element {
  const { id, label, role, half, zone, state, reason, isLeader, lagEntries, clientUrls, peerUrls, version, down } =
    member;
  const entries = (state !== "unreachable" && lagEntries?.toLocaleString("en-US")) || "–";
  const propose = useContext(Propose);
  const isFollower = role === "voter" && !isLeader;
  const obstacle = leadObstacleOf(member, isQuorate);
  return (
    <>
      <tr>
        <th scope="row" title={id}>
          {label}
        </th>
        <td>{zone || "–"}</td>
        <td class="tight">
          {isLeader ? "leader" : role}
          {half && ` (${half})`}
        </td>
        <td class={`tight ${isSlow(member) ? "warn" : isWorking(member) ? "good" : "bad"}`} title={reason}>
          {signOf(member)} {stateText(member)}
        </td>
        <td class="tight">{role === "standby" ? lagText(member.lagMs) : entries}</td>
        <td class="end">
          {isFollower && (
            <button
              type="button"
              aria-label={`Make ${label} the leader`}
              disabled={obstacle !== undefined}
              title={obstacle && `${label} ${obstacle}.`}
              onClick={() => propose({ kind: "moveLeader", id })}
            >
              Make leader
            </button>
          )}
        </td>
      </tr>
      <tr class="details">
        <td colSpan={6}>
          {(clientUrls.length > 0 ? clientUrls : peerUrls).map((url) => (
            <span title={`Peer URL: ${peerUrls.join(", ")}`}>{url}</span>
          ))}
          {version !== "" && <span>{version}</span>}
          {down !== undefined && <span class="bad">{downText(down)}</span>}
          {isSlow(member) && <span class="warn">{isFollower ? obstacle : member.fault}</span>}
          {state === "catching-up" && reason !== "" && <span>{reason}</span>}
        </td>
      </tr>
    </>
  );
}

function FindingItem({ finding }: { finding: Finding }): JSX.Element {
  const { severity, title, evidence, steps } = finding;
  return (
    <details class="finding">
      <summary>
        <span class={`badge ${severity === "critical" ? "bad" : "warn"}`}>{severity}</span> {title}
      </summary>
      <ul class="quiet">
        {evidence.map((line) => (
          <li>{line}</li>
        ))}
      </ul>
      <ol>
        {steps.map(({ text, command, on, onlyIf }) => (
          <li>
            {onlyIf !== undefined && (
              <em>
                Only if {onlyIf}
                {on === undefined ? ": " : ", "}
              </em>
            )}
            {on !== undefined && (
              <strong>
                {onlyIf === undefined ? "On" : "on"} {on}:{" "}
              </strong>
            )}
            {text}
            {command !== undefined && <CommandBox text={command} />}
          </li>
        ))}
      </ol>
    </details>
  );
}

export function Findings({ health }: { health: Polled<Health> }): JSX.Element {
  return (
    <Card title="Findings">
      <Loaded from={health}>
        {({ findings, isSettled }) =>
          findings.length === 0 ? (
            <p class="quiet">{isSettled ? "✓ Nothing needs action." : "Looking again, to see whether this passes…"}</p>
          ) : (
            findings.map((finding) => <FindingItem key={`${finding.code} ${finding.subject}`} finding={finding} />)
          )
        }
      </Loaded>
    </Card>
  );
}

export function QuorumScreen({
  state,
  health,
  isStale,
}: {
  state: ClusterState;
  health: Polled<Health>;
  isStale: boolean;
}): JSX.Element {
  return (
    <>
      {!isStale && <Verdict state={state} health={health.value} />}
      <div class="columns">
        <WhatIf state={state} />
        <div class="stack">
          <Card title="Members">
            <DataTable columns={["Name", "Zone", "Role", "State", "Lag", ""]}>
              {state.members.map((member) => (
                <MemberLine key={member.id} member={member} isQuorate={state.hasQuorum} />
              ))}
            </DataTable>
          </Card>
          {state.policy.length > 0 && (
            <Card title="Policy">
              {state.policy.map((line) => (
                <p>{line.split("`").map((part, at) => (at % 2 === 0 ? part : <code>{part}</code>))}</p>
              ))}
            </Card>
          )}
          <Findings health={health} />
        </div>
      </div>
    </>
  );
}
