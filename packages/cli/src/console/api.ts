/** Answers the page, with the clients of one invocation. */
import { type ClusterStatusResponse, shellWord } from "@quorate/api";
import { hexId } from "@quorate/base";
import { checkedSnapshot, Client } from "@quorate/client";
import type { Look } from "@quorate/doctor";
import type { Context } from "../ctl/context.ts";
import { commandStartOf, diagnosisOf } from "../ctl/diagnosis.ts";
import type { Action, Actions, Tools } from "./actions.ts";
import { clusterActions } from "./cluster-changes.ts";
import { keyActions } from "./key-changes.ts";
import { childrenOf, Feeds, versionOf } from "./keys.ts";
import { leasePage } from "./leases.ts";
import type { Api, Change } from "./messages.ts";
import { Monitor } from "./monitor.ts";
import { Operations } from "./operations.ts";
import { bytesOf, counterOf, memberRow, operationRow, Refusal } from "./rows.ts";

export interface Backend {
  readonly api: Api;
  /** Yields the parts of a backup. @throws after the last one if it is damaged. */
  backup(signal: AbortSignal): AsyncIterable<{ readonly blob: Uint8Array }>;
  close(): Promise<void>;
}

const actions: Actions = { ...keyActions, ...clusterActions };
const statusTimeoutMs = 3000;

export async function openBackend(c: Context, allowsChanges: boolean): Promise<Backend> {
  const options = await c.callerOptions();
  const monitor = new Monitor(await diagnosisOf(c));
  const client = c.own(new Client({ ...options, followMembers: true, oneCluster: true }));
  const [feeds, operations, start] = [new Feeds(client), new Operations(client), commandStartOf(c)];
  const ctlAt: Tools["ctlAt"] = (endpoint, ...words) => [start([endpoint]), ...words.map(shellWord)].join(" ");
  const tools: Tools = {
    client,
    operations,
    ctlAt,
    ctl: (...words) => ctlAt(c.endpoints.join(), ...words),
    at: async (endpoint, use) => {
      const one = new Client({ ...options, endpoints: [endpoint] });
      try {
        return await use(one);
      } finally {
        await one.close();
      }
    },
    look: async () => {
      await monitor.health();
      return monitor.look as Look;
    },
  };
  const actionOf = (change: Change): Action => {
    if (!Object.hasOwn(actions, change?.kind)) throw new Refusal("The console knows no such change.");
    return (actions[change.kind] as (tools: Tools, change: Change) => Action)(tools, change);
  };
  const statusNow = async (): Promise<ClusterStatusResponse> => {
    const status = await client.clusterStatus({ timeoutMs: statusTimeoutMs });
    // The client learns the other members now, so that it outlives its endpoints.
    if (client.endpoints.length < status.members.length) client.findMembers().catch(() => undefined);
    return status;
  };
  const api: Api = {
    state: async () => {
      const {
        header,
        leader,
        hasQuorum,
        canLose = { members: 0, zones: 0 },
        members,
        operation: id,
      } = await statusNow();
      const operation = await operations.running(hasQuorum ? id : "").catch(() => undefined);
      const rows = members
        .map((member) => memberRow(member, leader))
        .sort((a, b) => a.label.localeCompare(b.label, "en", { numeric: true }));
      const clientUrls = members.flatMap((member) =>
        member.role === "voter" && member.state === "healthy" ? member.clientUrls : [],
      );
      return {
        clientUrls,
        clusterId: hexId(header?.clusterId ?? 0n),
        allowsChanges,
        hasQuorum,
        canLose,
        members: rows,
        operation: operation && operationRow(operation),
      };
    },
    health: () => monitor.health(),
    history: async () => (await operations.history()).map(operationRow),
    keys: ({ prefix, from }) => childrenOf(client, bytesOf(prefix), from === undefined ? undefined : bytesOf(from)),
    key: ({ key, revision }) => versionOf(client, bytesOf(key), counterOf(revision)),
    changes: async ({ prefix }) => feeds.changesOf(bytesOf(prefix)),
    leases: ({ offset }) => leasePage(client, counterOf(offset)),
    preview: async ({ change }) => ({ basis: "", ...(await actionOf(change).preview()) }),
    change: async ({ change, basis }) => {
      await actionOf(change).run(String(basis));
      return null;
    },
  };
  return { api, backup: (signal) => checkedSnapshot(client.snapshot({ signal })), close: () => operations.close() };
}
