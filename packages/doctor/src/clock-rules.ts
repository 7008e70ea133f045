/** Finds clocks that differ. Raft and leases do not use them, but certificates and JSON Web Tokens do. */
import type { RuleContext } from "./rule-context.ts";
import { counted, type Finding, warning } from "./finding.ts";

const differenceMsMax = 30_000;
const units = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
] as const;

function differenceText(aheadMs: number): string {
  const [unit, unitMs] = units.find(([, ms]) => Math.abs(aheadMs) >= 1.5 * ms) ?? ["second", 1000];
  return `${counted(Math.round(Math.abs(aheadMs) / unitMs), unit)} ${aheadMs > 0 ? "ahead of" : "behind"}`;
}

/** The clock that most others agree with counts as right. In a tie, it is that of this machine. */
export function clockFindings({ observation }: RuleContext): Finding[] {
  const here = { label: "this machine", aheadMs: 0 };
  const clocks = [
    here,
    ...observation.members.flatMap(({ label, view }) =>
      view?.clockAheadMs === undefined ? [] : { label, aheadMs: view.clockAheadMs },
    ),
  ];
  const near = ({ aheadMs }: typeof here): typeof clocks =>
    clocks.filter((other) => Math.abs(other.aheadMs - aheadMs) <= differenceMsMax);
  const [usual = here] = clocks.toSorted((a, b) => near(b).length - near(a).length);
  const agreeing = near(usual);
  const others = agreeing.map(({ label }) => label).join(", ");
  return clocks
    .filter((clock) => !agreeing.includes(clock))
    .map((clock) =>
      warning("clock-differs", clock.label, {
        title: `the clock of ${clock.label} differs, so certificates and tokens can count as expired or not yet valid`,
        evidence: [`it is ${differenceText(clock.aheadMs - usual.aheadMs)} ${others}`],
        steps: [
          {
            text: "Let NTP set the clock. No member needs a restart.",
            command: "timedatectl set-ntp true",
            ...(clock !== here && { on: clock.label }),
          },
          { text: `Do that on ${others} instead.`, onlyIf: "its time is the right one" },
        ],
      }),
    );
}
