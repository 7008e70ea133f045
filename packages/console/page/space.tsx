/** The size of the databases, alarms, and curves of requests and of the disks. */
import { sizeText } from "@quorate/doctor/finding";
import type { JSX } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import type { Health, Point } from "../src/messages.ts";
import { BackupFailure, startBackup } from "./backup.tsx";
import { Propose } from "./confirm.tsx";
import { Card, Loaded, DataTable } from "./parts.tsx";
import type { Polled } from "./server.ts";
import { UsageCard } from "./usage.tsx";

const height = 180;

function Curve({
  title,
  unit,
  tickUnit,
  points,
  field,
}: {
  title: string;
  unit: string;
  tickUnit: string;
  points: readonly Point[];
  field: "requestsPerSecond" | "syncMs";
}): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  useEffect(() => {
    const element = box.current as HTMLDivElement;
    const colour = (name: string) => (): string => getComputedStyle(element).getPropertyValue(name);
    const axis = { stroke: colour("--quiet"), grid: { stroke: colour("--line"), width: 1 }, ticks: { show: false } };
    const values = (_: uPlot, ticks: number[]): string[] =>
      ticks.map((seconds) => new Date(seconds * 1000).toLocaleTimeString([], { hourCycle: "h23" }));
    const options: uPlot.Options = {
      width: element.clientWidth,
      height,
      legend: { show: false },
      cursor: { show: false },
      axes: [
        { ...axis, space: 90, size: 30, values, incrs: [5, 10, 30, 60, 120, 300, 600, 1800, 3600] },
        { ...axis, size: 70, values: (_, ticks) => ticks.map((tick) => `${tick.toLocaleString("en-US")}${tickUnit}`) },
      ],
      scales: {
        x: { range: (_plot, from, to) => [Math.min(from, to - 60), to] },
        y: { range: (_plot, _min, max) => [0, (max || 1) * 1.1] },
      },
      series: [{}, { stroke: colour("--accent"), width: 2, points: { size: 4 } }],
    };
    const made = new uPlot(options, [[], []], element);
    plot.current = made;
    const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, []);
  useEffect(
    () => plot.current?.setData([points.map(({ seconds }) => seconds), points.map((point) => point[field])]),
    [points],
  );
  const last = points.at(-1)?.[field] ?? null;
  const now =
    last === null
      ? points.length < 2
        ? "measuring…"
        : "none just now"
      : `${last.toLocaleString("en-US", { maximumFractionDigits: last < 10 ? 1 : 0 })} ${unit}`;
  return (
    <Card title={title} actions={<span class="quiet">{now}</span>}>
      <div class="plot" ref={box} role="img" aria-label={`${title}, ${unit}`} />
    </Card>
  );
}

export function SpaceScreen({ health }: { health: Polled<Health> }): JSX.Element {
  const propose = useContext(Propose);
  const { revision = 0, alarms = [], points = [] } = health.value ?? {};
  // A compaction outdates the measurement, so it drops the card that holds it.
  const [compactions, setCompactions] = useState(0);
  const [download, setDownload] = useState<string>();
  const actions = (
    <>
      <button
        type="button"
        disabled={revision === 0}
        onClick={() => propose({ kind: "compact", revision }, () => setCompactions(compactions + 1))}
      >
        Compact…
      </button>
      <button type="button" onClick={() => propose({ kind: "defragment" })}>
        Defragment…
      </button>
      <button type="button" onClick={() => setDownload(startBackup())}>
        Download a backup
      </button>
    </>
  );
  return (
    <>
      {alarms.length > 0 && (
        <section class="verdict bad" role="alert">
          <span class="mark" aria-hidden="true">
            ✕
          </span>
          <div>
            <h1>An alarm stops all writes</h1>
            <p>{alarms.join(", ")}</p>
          </div>
          <button type="button" onClick={() => propose({ kind: "disarm" })}>
            Disarm…
          </button>
        </section>
      )}
      <Card title="Databases" actions={actions}>
        {download !== undefined && <BackupFailure key={download} id={download} />}
        <Loaded from={health}>
          {({ space }) => (
            <>
              <DataTable columns={["Member", "Size", "In use", "Quota", "Share of the quota"]}>
                {space.map(({ id, label, bytes, usedBytes, quotaBytes }) => (
                  <tr key={id}>
                    <th scope="row">{label}</th>
                    <td class="tight">{sizeText(bytes)}</td>
                    <td class="tight">{sizeText(usedBytes)}</td>
                    <td class="tight">{quotaBytes === undefined ? "–" : sizeText(quotaBytes)}</td>
                    <td class="tight">
                      {quotaBytes !== undefined && (
                        <>
                          <progress value={bytes} max={quotaBytes} /> {Math.round((100 * bytes) / quotaBytes)} %
                        </>
                      )}
                    </td>
                  </tr>
                ))}
              </DataTable>
              <p class="quiet">
                {space.length === 0
                  ? "No member tells its size."
                  : `Revision ${revision.toLocaleString("en-US")}.${alarms.length === 0 ? " No alarm is active." : ""}`}
              </p>
            </>
          )}
        </Loaded>
      </Card>
      <UsageCard key={compactions} />
      <div class="columns even">
        <Curve title="Requests" unit="per second" tickUnit="/s" points={points} field="requestsPerSecond" />
        <Curve
          title="Fsync latency of the slowest disk"
          unit="ms per fsync"
          tickUnit=" ms"
          points={points}
          field="syncMs"
        />
      </div>
    </>
  );
}
