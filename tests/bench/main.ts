// Compares Quorate and real etcd with the same load generator. The servers alternate. scripts/bench.mjs starts this
// program, and lists the options. docs/internals/benchmarks.md describes the method.
import { errorText } from "@quorate/base";
import { writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { runAged } from "./aged.ts";
import { runAgentBench } from "./agent.ts";
import { runBackup } from "./backup.ts";
import { runBounds } from "./bounds/run.ts";
import { busyWorkloads } from "./busy-host.ts";
import { costWorkloads } from "./calls/costs.ts";
import { runMethods } from "./calls/methods.ts";
import { runExport } from "./export.ts";
import { runFaults } from "./faults/run.ts";
import { runGrowth } from "./growth.ts";
import { runLarge } from "./large/run.ts";
import { runLibrary } from "./library.ts";
import { runDatabaseUsage } from "./database-usage.ts";
import { runLifecycle } from "./lifecycle.ts";
import { runStandby } from "./standby.ts";
import { runLight } from "./light/run.ts";
import { lightWorkloads } from "./light/workloads.ts";
import { overloadWorkloads } from "./overload/workloads.ts";
import {
  readBackupOptions,
  readBoundOptions,
  readFaultOptions,
  readGrowthOptions,
  readLightOptions,
  readStandardOptions,
  readProxyOptions,
  readLargeOptions,
  readMethodOptions,
  readReplaceOptions,
  readSizeOptions,
  readTurnOptions,
  readValues,
  readOwnClientsOptions,
  textOf,
  type Values,
} from "./options.ts";
import { runOwnClients } from "./own-clients/run.ts";
import { formatMeasurements } from "./own-clients/table.ts";
import { runProxies } from "./proxy.ts";
import { runReplace } from "./replace.ts";
import { runSizes } from "./sizes.ts";
import { runSlowJoin } from "./slow-join.ts";
import { runStandard } from "./standard/run.ts";
import { formatTable } from "./table.ts";
import { runTurns } from "./turns.ts";

/** Returns the measurement that an option selects instead of the loads. */
function otherBench(values: Values): (() => Promise<readonly object[]>) | undefined {
  if (values["sizes"] === true) return () => runSizes(readSizeOptions(values));
  if (values["turns"] === true) return () => runTurns(readTurnOptions(values));
  if (values["bounds"] === true) return () => runBounds(readBoundOptions(values));
  if (values["backup"] === true) return () => runBackup(readBackupOptions(values));
  if (values["aged"] === true)
    return () => runAged({ ...readBackupOptions(values), scale: values["quick"] === true ? 0.1 : 1 });
  if (values["agent"] === true) {
    const isQuick = values["quick"] === true;
    const defaults = { servers: "quorate", rounds: isQuick ? "1" : "5", points: isQuick ? "16" : "100,1024" };
    return () => runAgentBench(readBackupOptions({ ...defaults, ...values }), isQuick ? 5000 : 100_000);
  }
  if (values["slow-join"] === true) return () => runSlowJoin(readBackupOptions(values));
  if (values["replace"] === true) return () => runReplace(readReplaceOptions(values));
  if (values["usage"] === true) return runDatabaseUsage;
  if (values["export"] === true)
    return () =>
      runExport(
        readBackupOptions({ rounds: "3", ...values }),
        Number(values["keys"] ?? (values["quick"] === true ? 10_000 : 100_000)),
      );
  if (values["large"] === true) return () => runLarge(readLargeOptions(values));
  if (values["lifecycle"] === true) return () => runLifecycle(Number(values["rounds"] ?? 5));
  if (values["standby"] === true) return () => runStandby(Number(values["rounds"] ?? 5));
  if (values["library"] === true)
    return () =>
      runLibrary({ rounds: Number(values["rounds"] ?? 5), requests: values["quick"] === true ? 2000 : 10_000 });
  if (values["light"] === true) return () => runLight(readLightOptions(values, lightWorkloads));
  if (values["overload"] === true) return () => runLight(readLightOptions(values, overloadWorkloads));
  if (values["costs"] === true) return () => runLight(readLightOptions(values, costWorkloads));
  if (values["methods"] === true) return () => runMethods(readMethodOptions(values));
  if (values["busy"] === true) return () => runLight(readLightOptions(values, busyWorkloads));
  if (values["faults"] === true) return () => runFaults(readFaultOptions(values));
  if (values["proxy"] === true) return () => runProxies(readProxyOptions(values));
  if (values["growth"] === true) return () => runGrowth(readGrowthOptions(values));
  return undefined;
}

/** Runs the standard workloads, and those for leases that `--only` names. */
async function runWorkloads(values: Values): Promise<object> {
  const options = readStandardOptions(values);
  const standard = await runStandard(options);
  const own = await runOwnClients(readOwnClientsOptions(values));
  console.log(
    `${cpus().length} × ${cpus()[0]?.model ?? "?"}, Node ${process.version}, medians of ${options.rounds} round(s)`,
  );
  if (standard.cells.length > 0) console.log(formatTable(standard.cells, options.servers));
  if (own.measured.length > 0) console.log(formatMeasurements(own.measured, options.servers));
  if (standard.failures.length > 0 || own.failures.length > 0) process.exitCode = 1;
  return { ...standard, ownClients: own };
}

async function main(): Promise<void> {
  const values = readValues();
  const measured = await (otherBench(values)?.() ?? runWorkloads(values));
  const json = textOf(values["json"]);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(measured, null, 2)}\n`);
}

// The servers are killed when this process exits. But a signal would end it without this.
for (const [signal, code] of [
  ["SIGINT", 130],
  ["SIGTERM", 143],
  ["SIGHUP", 129],
] as const) {
  process.once(signal, () => process.exit(code));
}

await main().catch((error: unknown) => {
  console.error(errorText(error));
  process.exitCode = 2;
});
