/** Answers the page, with clients of one cluster. */
import {
  type ClusterStatusResponse,
  type MemberHealth,
  newMachineWords,
  policyLines,
  shellWord,
  startsByUnit,
} from "@quorate/api";
import { hexId, toLeaseId } from "@quorate/base";
import { type CallerOptions, checkedSnapshot, Client } from "@quorate/client";
import {
  type CommandStart,
  type DatabaseUsage,
  type Diagnosis,
  mayConnect,
  type Observation,
  sampleCluster,
  type Top,
  usageOfCluster,
} from "@quorate/doctor";
import type { ConsoleAction, Actions, Tools } from "./actions.ts";
import { clusterActions } from "./cluster-changes.ts";
import { Downloads } from "./downloads.ts";
import { downtimeOf } from "./downtime.ts";
import { FollowingClient, workingEndpoints } from "./following.ts";
import { keyActions } from "./key-changes.ts";
import { Feeds, keyPage, modRevisionOf, type ReadRange, versionOf } from "./keys.ts";
import { LeasePages } from "./leases.ts";
import type { Api, ClusterChange, MemberRow } from "./messages.ts";
import { Monitor } from "./monitor.ts";
import { Operations } from "./operations.ts";
import { toRights, UserRights } from "./rights.ts";
import {
  bytesOf,
  counterOf,
  faultText,
  memberRow,
  parseIdField,
  PartialRefusal,
  toOperationRow,
  Refusal,
} from "./rows.ts";
import { readFromSurvivor } from "./survivor.ts";
import { UndoOffers } from "./undo-offer.ts";
import { readKeyVersions } from "./versions.ts";

/** The state must not wait long for the settings, which need a quorum. */
const settingsMs = 500;

/** The cluster that a console shows. */
export interface Target {
  /** The endpoints, and how to connect to them. */
  readonly options: CallerOptions;
  /** Of the same endpoints. Its prober stays open when the console closes. */
  readonly diagnosis: Diagnosis;
  /** The user of `options`, from the login or the certificate. Undefined if it is unknown. */
  readonly user: string | undefined;
  /** For the commands that the page shows. */
  readonly commandStart: CommandStart;
}

export interface ConsoleBackend {
  readonly api: Api;
  readonly downloads: Downloads;
  /** Yields the parts of a backup. @throws after the last one if it is damaged. */
  backup(signal: AbortSignal): AsyncIterable<{ readonly blob: Uint8Array }>;
  close(): Promise<void>;
}

const sampleMs = 3000;

const actions: Actions = { ...keyActions, ...clusterActions };

export function openBackend(
  { options, diagnosis, user, commandStart }: Target,
  allowsChanges: boolean,
): ConsoleBackend {
  const client = new FollowingClient(options);
  const { caller } = client;
  const searching = client.keepSearching();
  diagnosis.follow(caller);
  const monitor = new Monitor(diagnosis, caller.timeoutMs);
  const rights = new UserRights(client, user);
  const leases = new LeasePages(client, rights);
  const downloads = new Downloads();
  const offers = new UndoOffers(() => performance.now());
  /** From the last status. */
  let last = { atMs: 0, hasQuorum: true, rows: [] as readonly MemberRow[] };
  const feeds = new Feeds(client);
  const operations = new Operations(client);
  const ctlAt: Tools["ctlAt"] = (endpoint, ...words) => [commandStart([endpoint]), ...words.map(shellWord)].join(" ");
  const tools: Tools = {
    client,
    operations,
    hasZones: () => last.rows.some(({ zone }) => zone !== ""),
    ctlAt,
    ctl: (...words) =>
      ctlAt((monitor.observation ? workingEndpoints(monitor.observation) : options.endpoints).join(), ...words),
    at: async (endpoint, use) => {
      if (!mayConnect(endpoint, options))
        throw new Refusal(`${endpoint} has no TLS, so the console does not log in there.`);
      const one = new Client({ ...client.singleOptions, endpoints: [endpoint] });
      try {
        return await use(one);
      } finally {
        await one.close();
      }
    },
    observe: async () => {
      await monitor.health();
      return monitor.observation as Observation;
    },
  };
  const actionOf = (change: ClusterChange): ConsoleAction => {
    if (!Object.hasOwn(actions, change?.kind)) throw new Refusal("The console knows no such change.");
    return (actions[change.kind] as (tools: Tools, change: ClusterChange) => ConsoleAction)(tools, change);
  };
  const statusNow = (): Promise<ClusterStatusResponse> => {
    // The client learns each new member at once, so that it outlives the old ones.
    caller.findMembers().catch(() => undefined);
    return client.clusterStatus();
  };
  const rowOf = (member: MemberHealth, leader: bigint, members: readonly MemberHealth[]): MemberRow => {
    const before = last.rows.find(({ id }) => id === hexId(member.id));
    const { status, health, metrics } = monitor.observation?.members.find(({ id }) => id === member.id)?.view ?? {};
    const own = [
      "Quorate",
      ...(metrics?.samples("quorate_version_info") ?? []).map(({ labels }) => labels["version"]),
    ].join(" ");
    const told = status && `${member.isForeign && health === undefined ? "" : `${own} as `}etcd ${status.version}`;
    return memberRow(member, leader, {
      fault: faultText(member, members),
      version: told ?? before?.version ?? "",
      down: downtimeOf(member, Date.now(), before && { atMs: last.atMs, down: before.down }),
    });
  };
  const read: ReadRange = async (request) =>
    last.hasQuorum
      ? await client.range(request)
      : await readFromSurvivor(caller, monitor.observation ?? (await tools.observe()))(request);
  let usage: Promise<DatabaseUsage> | undefined;
  let top: Promise<Top> | undefined;
  const api: Api = {
    state: async () => {
      const {
        header,
        leader,
        policy,
        hasQuorum,
        quorumDoubt,
        writeStall,
        canLose = { members: 0, zones: 0 },
        members,
        operation: id,
      } = await statusNow();
      const operation = await operations.running(hasQuorum ? id : "").catch(() => undefined);
      const settings =
        hasQuorum && policy !== undefined
          ? await client.membership.getSettings({ timeoutMs: settingsMs }).catch(() => [])
          : [];
      const settingsText = settings.map(({ name, value }) => `\`${name}=${value || "none"}\``).join(" ");
      const rows = members
        .map((member) => rowOf(member, leader, members))
        .sort((a, b) => a.label.localeCompare(b.label, "en", { numeric: true }));
      last = { atMs: Date.now(), hasQuorum, rows };
      const clientUrls = members.flatMap((member) =>
        member.role === "voter" && member.state === "healthy" ? member.clientUrls : [],
      );
      return {
        clientUrls,
        newMachineWords: newMachineWords(members, clientUrls),
        isForUnit: startsByUnit(members),
        policy: [...policyLines(policy), ...(settingsText === "" ? [] : [`Settings: ${settingsText}`])],
        clusterId: hexId(header?.clusterId ?? 0n),
        allowsChanges,
        hasQuorum,
        quorumDoubt,
        writeStall,
        canLose,
        members: rows,
        operation: operation && toOperationRow(operation),
      };
    },
    health: () => monitor.health(),
    history: async () => (await operations.history()).map(toOperationRow),
    keys: ({ prefix, from, filter = "" }) =>
      keyPage(read, bytesOf(prefix), from === undefined ? undefined : bytesOf(from), String(filter)).catch(
        async (error: unknown) => ({
          children: [],
          next: undefined,
          survivor: undefined,
          rights: toRights(await rights.after(error)),
        }),
      ),
    key: ({ key, revision }) => versionOf(read, bytesOf(key), counterOf(revision)),
    modRevision: ({ key }) => modRevisionOf(read, bytesOf(key)),
    versions: ({ key, mayScan }) =>
      readKeyVersions(client, client.singleOptions, bytesOf(key), mayScan === true, caller.closing),
    changes: async ({ prefix }) => feeds.changesOf(bytesOf(prefix)),
    leases: ({ pages, id }) =>
      leases.read(
        { leases: counterOf(pages?.leases), locks: counterOf(pages?.locks) },
        id === undefined ? undefined : toLeaseId(parseIdField(id)),
      ),
    usage: () => (usage ??= usageOfCluster(client, { signal: caller.closing }).finally(() => (usage = undefined))),
    top: () =>
      (top ??= sampleCluster(client, client.singleOptions, { durationMs: sampleMs, signal: caller.closing }).finally(
        () => (top = undefined),
      )),
    preview: async ({ change }) => ({ basis: "", ...(await actionOf(change).preview()) }),
    change: async ({ change, basis }) => {
      const done = await actionOf(change)
        .run(String(basis))
        .catch((error: unknown) => {
          if (error instanceof PartialRefusal) offers.dismiss(change);
          throw error;
        })
        // oxlint-disable-next-line typescript/no-floating-promises -- it never rejects, and the answer must not wait for it
        .finally(() => void monitor.expire());
      offers.dismiss(change);
      if (done !== undefined) offers.offer(done, caller.clusterId);
      return null;
    },
    undoable: async () => offers.current(caller.clusterId),
    dismissUndo: async ({ undo }) => {
      offers.dismiss(undo);
      return null;
    },
    download: async ({ id }) => downloads.outcomeOf(String(id)),
  };
  return {
    api,
    downloads,
    backup: (signal) => checkedSnapshot(client.snapshot({ signal, linearizable: true })),
    close: async () => {
      await operations.close();
      await client.close();
      await searching;
      // It removes its temporary file.
      await usage?.catch(() => undefined);
    },
  };
}
