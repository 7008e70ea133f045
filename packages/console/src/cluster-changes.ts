/** The changes of members and of space that the page can ask for. */
import {
  AlarmAction,
  AlarmType,
  canLoseText,
  editText,
  foreignZonesNote,
  newMemberEdit,
  type PlanStep,
  survivesLess,
} from "@quorate/api";
import { hexId, toMemberId } from "@quorate/base";
import type { Edit } from "@quorate/client";
import { alarmsIn, counted, type ObservedMember, sizeText } from "@quorate/doctor";
import type { Actions, Tools } from "./actions.ts";
import type { ClusterChange } from "./messages.ts";
import { counterOf, parseIdField, Refusal, stepRow } from "./rows.ts";

/** A large database takes long to compact or defragment. */
const longMs = 600_000;

function editsOf({ add, remove }: Extract<ClusterChange, { kind: "members" }>): Edit[] {
  const edits: Edit[] = [];
  if (add !== undefined) {
    const [member, peerUrl, zone] = [add.name, add.peerUrl, add.zone].map((text: unknown) => String(text).trim()) as [
      string,
      string,
      string,
    ];
    edits.push({ action: "add", member, peerUrls: [peerUrl.replace(/(?<=:\d+)\/$/, "")], zone });
  }
  if (remove !== undefined) edits.push({ action: "remove", member: hexId(parseIdField(remove)) });
  return edits;
}

function endpointOf({ label, view }: ObservedMember): string {
  if (view === undefined) throw new Refusal(`The console does not reach ${label}.`);
  return view.endpoint.text;
}

/** etcd does not serve while it defragments, so the leader comes last. */
async function inDefragmentOrder({ observe }: Tools): Promise<ObservedMember[]> {
  const { members, status } = await observe();
  const ill = members.find(({ state }) => state !== "healthy");
  if (ill !== undefined)
    throw new Refusal(
      `${ill.label} is ${ill.state}. A member may pause while it defragments, so repair the cluster first.`,
    );
  return members.toSorted((a, b) => Number(a.id === status.leader) - Number(b.id === status.leader));
}

export const clusterActions: Omit<Actions, "save" | "delete" | "undo" | "revoke"> = {
  moveLeader: ({ observe, at, ctlAt }, change) => {
    const id = toMemberId(parseIdField(change.id));
    const find = async (): Promise<{ from: ObservedMember; to: ObservedMember }> => {
      const { members, status } = await observe();
      const [from, to] = [status.leader, id].map((wanted) => members.find((member) => member.id === wanted));
      if (from === undefined || to === undefined)
        throw new Refusal("The cluster has no leader, or this member has left.");
      return { from, to };
    };
    return {
      preview: async () => {
        const { from, to } = await find();
        const effects = [`${from.label} stops leading. Writes wait for a moment.`];
        return {
          title: `Hand the leadership to ${to.label}`,
          effects,
          command: ctlAt(endpointOf(from), "move-leader", hexId(id)),
        };
      },
      run: async () => {
        await at(endpointOf((await find()).from), (client) => client.moveLeader(id));
      },
    };
  },

  members: ({ client, ctl, operations, hasZones }, change) => {
    const edits = editsOf(change);
    return {
      preview: async () => {
        const { before, steps, after, missingGuarantees, configuration } = await client.membership.plan(edits);
        const isWeaker = survivesLess(after, before);
        const showsZones = hasZones() || edits.some((edit) => "zone" in edit && edit.zone !== "");
        const tolerance = (step: PlanStep | undefined): string =>
          showsZones ? canLoseText(step) : counted(step?.canLose?.members ?? 0, "member");
        const flags = edits.map((edit) =>
          editText({ ...newMemberEdit(), ...edit, peerUrls: "peerUrls" in edit ? [...edit.peerUrls] : [] }),
        );
        return {
          title:
            change.add === undefined
              ? "Remove a member"
              : change.remove === undefined
                ? "Add a member"
                : "Replace a member",
          effects: [
            ...(isWeaker
              ? [`Afterwards the cluster survives less: ${tolerance(after)}, instead of ${tolerance(before)}.`]
              : []),
            ...(change.add === undefined
              ? []
              : ["Start the new member next. Until it has caught up, nothing else changes."]),
            ...missingGuarantees.filter((text) => showsZones || text !== foreignZonesNote),
          ],
          hasZones: showsZones,
          steps: [
            ...(before === undefined ? [] : [{ ...stepRow(before), description: "now", isReversible: undefined }]),
            ...steps.map(stepRow),
          ],
          command: [ctl("member", "apply"), ...flags, ...(isWeaker ? ["--allow-lower-tolerance"] : [])].join(" "),
          basis: `${isWeaker} ${configuration}`,
        };
      },
      run: (basis) => {
        const [isWeaker, configuration = ""] = basis.split(" ");
        return operations.start({
          edits,
          configuration,
          allowLowerTolerance: isWeaker === "true",
          requestedBy: "quorate console",
        });
      },
    };
  },

  cancel: ({ ctl, operations }) => ({
    preview: async () => ({
      title: "Cancel the change of members",
      effects: ["Its learners are removed. The voters stay."],
      command: ctl("member", "cancel"),
    }),
    run: () => operations.cancel(),
  }),

  compact: ({ client, ctl }, change) => {
    const revision = counterOf(change.revision);
    const effects = [
      "Older values are gone for good. Watches that are further behind must read their keys again.",
      "The files shrink only with a defragmentation.",
    ];
    return {
      preview: async () => ({
        title: `Drop the revisions before revision ${revision}`,
        effects,
        command: ctl("compaction", "--physical", String(revision)),
      }),
      run: async () => {
        await client.compact({ revision, physical: true }, { timeoutMs: longMs });
      },
    };
  },

  defragment: (tools) => ({
    preview: async () => {
      const members = await inDefragmentOrder(tools);
      const freeOf = ({ view }: ObservedMember): number =>
        (view?.status?.dbSize ?? 0) - (view?.status?.dbSizeInUse ?? 0);
      const effects = members.map((member) => `${member.label} gives back about ${sizeText(freeOf(member))}.`);
      return {
        title: "Defragment the members one by one",
        effects,
        command: tools.ctlAt(members.map(endpointOf).join(), "defrag", "--command-timeout=10m"),
      };
    },
    run: async () => {
      for (const member of await inDefragmentOrder(tools))
        await tools.at(endpointOf(member), (client) => client.defragment({ timeoutMs: longMs }));
    },
  }),

  disarm: ({ client, ctl, observe }) => ({
    preview: async () => {
      const types = new Set(alarmsIn({ observation: await observe() }).map(({ type }) => type));
      const effects = [...types].map((type) =>
        type === "CORRUPT"
          ? "CORRUPT ends, and a member with wrong data serves again. Replace that member first."
          : `${type} ends. It returns if the database is still full.`,
      );
      return { title: "Disarm all alarms", effects, command: ctl("alarm", "disarm"), basis: [...types].join() };
    },
    run: async (basis) => {
      const { alarms } = await client.alarm({ action: AlarmAction.GET });
      if (alarms.length === 0) throw new Refusal("Nothing was disarmed, because no alarm is active any more.");
      if (alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT) && !basis.includes("CORRUPT"))
        throw new Refusal("The alarm CORRUPT was raised after this dialog opened. Nothing was disarmed. Look again.");
      for (const alarm of alarms) await client.alarm({ ...alarm, action: AlarmAction.DEACTIVATE });
    },
  }),
};
