/** The members on a circle, by zone. Each majority is a shape around its working voters. */
import { halvesOf, quorumOf } from "@quorate/api";
import { groupsOf } from "@quorate/doctor/finding";
import type { JSX, SVGAttributes } from "preact";
import type { MemberRow } from "../src/messages.ts";
import { isSlow, isWorking, signOf, stateText } from "./member-state.ts";

const memberRadius = 104;
const zoneRadius = 168;

const pointAt = (turn: number, radius: number): [x: number, y: number] => [
  Math.round(radius * Math.sin(2 * Math.PI * turn)),
  Math.round(-radius * Math.cos(2 * Math.PI * turn)),
];

/** Names often differ only at their end. */
const short = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length - 5)}…${text.slice(-4)}` : text;

function lookOf(member: MemberRow): string {
  if (isSlow(member) || member.state === "catching-up" || member.state === "unstarted") return "coming";
  return isWorking(member) ? "up" : "down";
}

export interface FigureProps {
  readonly members: readonly MemberRow[];
  readonly hasQuorum: boolean;
  /** The IDs of members that the user has clicked away. */
  readonly away?: ReadonlySet<string>;
  readonly onToggle?: (ids: readonly string[]) => void;
}

export function Figure({ members, hasQuorum, away = new Set(), onToggle }: FigureProps): JSX.Element {
  const zones = groupsOf(members, ({ zone }) => zone).sort((a, b) => a[0].zone.localeCompare(b[0].zone));
  const ordered = zones.flat();
  const turnOf = (member: MemberRow): number => ordered.indexOf(member) / ordered.length;
  const placeOf = (member: MemberRow): [number, number] =>
    pointAt(turnOf(member), ordered.length === 1 ? 0 : memberRadius);
  const toggling = (group: readonly MemberRow[], label: string): SVGAttributes<SVGGElement> => {
    if (onToggle === undefined) return {};
    const toggle = (): void => onToggle(group.map(({ id }) => id));
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.key !== " " && event.key !== "Enter") return;
      event.preventDefault();
      toggle();
    };
    return {
      role: "button",
      tabindex: 0,
      "aria-label": `What if ${label} fails?`,
      "aria-pressed": group.every(({ id }) => away.has(id)),
      onClick: toggle,
      onKeyDown,
    };
  };
  const halves = halvesOf(ordered);
  return (
    <figure>
      <svg viewBox="-240 -200 480 400" role="group" aria-label="The members by zone">
        {halves.map((half, at) => {
          const working = half.filter((member) => isWorking(member) && !away.has(member.id));
          const holds = hasQuorum && working.length >= quorumOf(half.length);
          const outline = working.length > 0 && `M${working.map(placeOf).join("L")}Z`;
          return (
            outline && (
              <g class={`majority half-${at} ${holds ? "" : "broken"}`}>
                <path d={outline} />
              </g>
            )
          );
        })}
        {zones
          .filter(([{ zone }]) => zone !== "")
          .map((group) => {
            const [first] = group;
            const gap = Math.min(0.5 / ordered.length - 0.015, 0.13);
            const from = turnOf(first) - gap;
            const to = turnOf(first) + (group.length - 1) / ordered.length + gap;
            const [x, y] = pointAt((from + to) / 2, zoneRadius + 16);
            return (
              <g key={first.zone} class="zone" {...toggling(group, `zone ${first.zone}`)}>
                <title>{first.zone}</title>
                <path
                  d={`M${pointAt(from, zoneRadius).join()}A${zoneRadius},${zoneRadius} 0 ${Number(to - from > 0.5)} 1 ${pointAt(to, zoneRadius).join()}`}
                />
                <text x={x} y={y} text-anchor={Math.abs(x) < 40 ? "middle" : x < 0 ? "end" : "start"}>
                  {first.zone.length < 3 ? `zone ${first.zone}` : short(first.zone, Math.abs(x) > 170 ? 7 : 11)}
                </text>
              </g>
            );
          })}
        {ordered.map((member) => {
          const { id, label, role, isLeader } = member;
          const isAway = away.has(id);
          const note = isAway ? "away" : isLeader ? "leader" : role === "pending-voter" ? "learner" : role;
          return (
            <g
              key={id}
              class={`member ${isAway ? "away" : lookOf(member)} ${role === "voter" ? "" : "learner"}`}
              transform={`translate(${placeOf(member).join()})`}
              {...toggling([member], label)}
            >
              <title>{`${label}: ${stateText(member)}`}</title>
              <circle r={ordered.length > 7 ? 29 : 35} />
              <text class="sign" y="-16">
                {isAway ? "✕" : signOf(member)}
              </text>
              <text class={label.length > 6 ? "name long" : "name"} y="1">
                {short(label, 9)}
              </text>
              <text class="note" y="17">
                {note}
              </text>
            </g>
          );
        })}
      </svg>
      <figcaption>
        {halves.map((half, at) => (
          <span class={`legend half-${at}`}>
            {halves.length === 1 ? "A write needs" : at === 0 ? "New voters:" : "Old voters:"} {quorumOf(half.length)}{" "}
            of {half.map(({ label }) => label).join(", ")}
          </span>
        ))}
      </figcaption>
    </figure>
  );
}
