/** The options of `npm run bench`. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { serverCommand } from "../support/index.ts";
import type { BackupOptions } from "./backup.ts";
import { type BoundOptions, boundParts } from "./bounds/run.ts";
import type { MethodOptions } from "./calls/methods.ts";
import type { FaultOptions } from "./faults/run.ts";
import type { ProxyOptions } from "./proxy.ts";
import type { ReplaceOptions } from "./replace.ts";
import { growthAxes, type GrowthAxis, type GrowthOptions } from "./growth.ts";
import { type LargeOptions, largeParts } from "./large/run.ts";
import type { LightOptions } from "./light/run.ts";
import type { StandardOptions } from "./standard/run.ts";
import { standardWorkloads } from "./standard/workloads.ts";
import { type SizeOptions, sizeParts } from "./sizes.ts";
import type { TurnOptions } from "./turns.ts";
import { type OwnClientsOptions, ownClientsWorkloads } from "./own-clients/run.ts";

function list(value: string | undefined): string[] | undefined {
  return value?.split(",").filter((item) => item !== "");
}

export type Values = Readonly<Record<string, string | boolean | undefined>>;

export const textOf = (value: string | boolean | undefined): string | undefined =>
  typeof value === "string" ? value : undefined;

export function readValues(): Values {
  const { values } = parseArgs({
    options: {
      sizes: { type: "boolean", default: false },
      turns: { type: "boolean", default: false },
      bounds: { type: "boolean", default: false },
      backup: { type: "boolean", default: false },
      aged: { type: "boolean", default: false },
      agent: { type: "boolean", default: false },
      "slow-join": { type: "boolean", default: false },
      replace: { type: "boolean", default: false },
      usage: { type: "boolean", default: false },
      export: { type: "boolean", default: false },
      large: { type: "boolean", default: false },
      lifecycle: { type: "boolean", default: false },
      standby: { type: "boolean", default: false },
      library: { type: "boolean", default: false },
      light: { type: "boolean", default: false },
      overload: { type: "boolean", default: false },
      faults: { type: "boolean", default: false },
      costs: { type: "boolean", default: false },
      methods: { type: "boolean", default: false },
      busy: { type: "boolean", default: false },
      proxy: { type: "boolean", default: false },
      growth: { type: "boolean", default: false },
      points: { type: "string" },
      scale: { type: "string" },
      keys: { type: "string" },
      members: { type: "string" },
      kills: { type: "string" },
      "node-options": { type: "string" },
      quick: { type: "boolean", default: false },
      rounds: { type: "string" },
      only: { type: "string" },
      servers: { type: "string" },
      control: { type: "string" },
      clients: { type: "string" },
      flags: { type: "string" },
      json: { type: "string" },
      profile: { type: "string" },
    },
  });
  if (values.control !== undefined && (!values.faults || values.servers !== undefined)) {
    throw new Error("--control needs --faults, and takes the place of --servers");
  }
  return values;
}

const allServers = ["etcd-3.4", "etcd-3.7", "quorate"];

/** Reads the options of `--sizes`. */
export function readSizeOptions(values: Values): SizeOptions {
  const wanted = list(textOf(values["only"]));
  const parts = wanted === undefined ? sizeParts : sizeParts.filter((part) => wanted.includes(part));
  if (parts.length === 0) throw new Error(`--only: with --sizes there are ${sizeParts.join(", ")}`);
  return {
    rounds: Number(values["rounds"] ?? 1),
    servers: (list(textOf(values["servers"])) ?? allServers).filter(isInstalled),
    parts,
    keys: Number(values["keys"] ?? (values["quick"] === true ? 50_000 : 1_000_000)),
    kills: Number(values["kills"] ?? (values["quick"] === true ? 3 : 20)),
    flags: list(textOf(values["flags"])) ?? [],
    nodeOptions: list(textOf(values["node-options"])) ?? [],
  };
}

/** Reads the options of `--turns`. */
export function readTurnOptions(values: Values): TurnOptions {
  return {
    rounds: Number(values["rounds"] ?? 1),
    keys: Number(values["keys"] ?? (values["quick"] === true ? 50_000 : 1_000_000)),
    flags: list(textOf(values["flags"])) ?? [],
    nodeOptions: list(textOf(values["node-options"])) ?? [],
  };
}

/** Reads the options of `--bounds`. */
export function readBoundOptions(values: Values): BoundOptions {
  const all = Object.keys(boundParts);
  const only = list(textOf(values["only"])) ?? all;
  const unknown = only.find((part) => !all.includes(part));
  if (unknown !== undefined) throw new Error(`--bounds has no part ${unknown}; choose from ${all.join(", ")}`);
  const { rounds, keys } = readTurnOptions(values);
  return { rounds, only, keys };
}

/** Reads the options of `--backup`. `--points` are the sizes in MiB. */
export function readBackupOptions(values: Values): BackupOptions {
  const points = list(textOf(values["points"]))?.map(Number);
  return {
    rounds: Number(values["rounds"] ?? 1),
    servers: (list(textOf(values["servers"])) ?? ["etcd-3.7", "quorate"]).filter(isInstalled),
    mebibytes: points ?? (values["quick"] === true ? [64] : [256, 1024]),
  };
}

/** Reads the options of `--replace`. `--points` is the size in MiB. */
export function readReplaceOptions(values: Values): ReplaceOptions {
  const { rounds, servers, mebibytes } = readBackupOptions(values);
  return { rounds, servers, mebibytes: mebibytes[0] ?? 256 };
}

export function readLargeOptions(values: Values): LargeOptions {
  const { rounds, servers } = readBackupOptions(values);
  const only = list(textOf(values["only"])) ?? largeParts;
  const unknown = only.find((part) => !largeParts.includes(part));
  if (unknown !== undefined) throw new Error(`--large has no part ${unknown}; choose from ${largeParts.join(", ")}`);
  return {
    rounds,
    servers,
    only,
    members: Number(values["members"] ?? 3),
    keys: Number(values["keys"] ?? 100_000),
    flags: list(textOf(values["flags"])) ?? [],
    nodeOptions: list(textOf(values["node-options"])) ?? [],
  };
}

/** Reads the options of `--proxy`. */
export function readProxyOptions(values: Values): ProxyOptions {
  return {
    rounds: Number(values["rounds"] ?? 1),
    clients: list(textOf(values["clients"]))?.map(Number) ?? [100, 1000],
    scale: values["quick"] === true ? 0.1 : 1,
  };
}

/** Reads the options of `--growth`. */
export function readGrowthOptions(values: Values): GrowthOptions {
  const all = Object.keys(growthAxes) as GrowthAxis[];
  const wanted = list(textOf(values["only"]));
  const axes = wanted === undefined ? all : all.filter((axis) => wanted.includes(axis));
  if (axes.length === 0) throw new Error(`--only: with --growth there are ${all.join(", ")}`);
  return {
    axes,
    points: list(textOf(values["points"]))?.map(Number),
    servers: (list(textOf(values["servers"])) ?? ["etcd-3.7", "quorate"]).filter(isInstalled),
    flags: list(textOf(values["flags"])) ?? [],
    nodeOptions: list(textOf(values["node-options"])) ?? [],
  };
}

/** Returns the items that `--only` names, completely or by the part before a dash. */
function chosen<T extends string>(all: readonly T[], values: Values): readonly T[] {
  const wanted = list(textOf(values["only"]));
  if (wanted === undefined) return all;
  return all.filter((one) => wanted.some((name) => one === name || one.startsWith(`${name}-`)));
}

/** Reads the options of the workloads for leases. They run only if `--only` names them. */
export function readOwnClientsOptions(values: Values): OwnClientsOptions {
  const quick = values["quick"] === true;
  return {
    rounds: Number(values["rounds"] ?? (quick ? 1 : 3)),
    servers: (list(textOf(values["servers"])) ?? ["etcd-3.7", "quorate"]).filter(isInstalled),
    only: values["only"] === undefined ? [] : chosen(ownClientsWorkloads, values),
    quick,
    flags: list(textOf(values["flags"])) ?? [],
    nodeOptions: list(textOf(values["node-options"])) ?? [],
  };
}

/** Reads the options of `--faults`. */
export function readFaultOptions(values: Values): FaultOptions {
  return {
    rounds: Number(values["rounds"] ?? 1),
    servers: list(textOf(values["servers"])) ?? [...(list(textOf(values["control"])) ?? ["etcd-3.7"]), "quorate"],
    only: list(textOf(values["only"])),
  };
}

const scaleOf = (values: Values): number => Number(values["scale"] ?? (values["quick"] === true ? 0.1 : 1));

/** Reads the options of `--methods`. */
export function readMethodOptions(values: Values): MethodOptions {
  const { rounds, servers, nodeOptions } = readOwnClientsOptions(values);
  return { rounds, servers, nodeOptions, only: list(textOf(values["only"])), scale: scaleOf(values) };
}

/** Reads the options of `--light`, `--overload`, `--costs` and `--busy`. */
export function readLightOptions<Table extends object>(
  values: Values,
  table: Table,
): Omit<LightOptions, "workloads"> & { readonly workloads: Table } {
  const all = Object.keys(table);
  const unknown = list(textOf(values["only"]))?.find((name) => !all.includes(name));
  if (unknown !== undefined) throw new Error(`--only ${unknown}: choose from ${all.join(", ")}`);
  const { rounds, servers, flags, nodeOptions } = readOwnClientsOptions(values);
  return { rounds, servers, flags, nodeOptions, workloads: table, only: chosen(all, values), scale: scaleOf(values) };
}

export function readStandardOptions(values: Values): StandardOptions {
  const all = [...standardWorkloads.map(({ name }) => name), ...ownClientsWorkloads];
  const unknown = list(textOf(values["only"]))?.find((only) => chosen(all, { only }).length === 0);
  if (unknown !== undefined) throw new Error(`--only ${unknown}: choose from ${all.join(", ")}`);
  if (values["clients"] !== undefined) {
    throw new Error("--clients needs --proxy; to vary the clients of members, use --growth --only clients --points N");
  }
  const { quick, rounds, servers, flags, nodeOptions } = readOwnClientsOptions(values);
  const profile = textOf(values["profile"]);
  return {
    rounds,
    servers,
    flags,
    nodeOptions,
    workloads: standardWorkloads.filter(({ name }) => chosen(all, values).includes(name)),
    scale: quick ? 0.1 : 1,
    profile: profile === undefined ? undefined : resolve(profile),
  };
}

function isInstalled(server: string): boolean {
  try {
    return serverCommand(server) !== undefined;
  } catch (error) {
    if (server !== "quorate") throw error;
    return false; // Quorate is not built yet. Then compare only the versions of etcd.
  }
}
