/** Explains the refusals of a full or corrupt database. */
import { AlarmType, ctlAdvice, type Explained, isMissing } from "@quorate/api";
import { hexId, type MemberId, noMember } from "@quorate/base";
import type { Member } from "@quorate/member";
import { corruptionAdvice } from "../../background-jobs/corruption-check.ts";
import { adviceHere, endpointsOf, nameOf, presentVoters, type RefusalContext } from "./members.ts";

/** Clients can raise a thousand alarms. */
const shownAlarmsMax = 7;
/** A large database needs longer than the default timeout. */
const patiently = ["--command-timeout", "10m"];

function alarmed({ stateMachine }: Member, type: number): MemberId[] {
  return stateMachine.alarms
    .list(type)
    .slice(0, shownAlarmsMax)
    .map(({ memberId }) => memberId);
}

const mebibytes = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`;

/** Returns the steps that free space. Each member has its own file, so all of them are defragmented. */
function freeingSteps(view: RefusalContext): string[] {
  const { member } = view;
  const { store } = member.stateMachine;
  const compact = adviceHere(member, ...patiently, "compaction", "--physical", String(store.revision));
  const present = view.rows.filter((row) => !isMissing(row));
  const served = present.filter(({ role, isForeign }) => role === "voter" || !isForeign);
  const defragment = ctlAdvice(endpointsOf(served), ...patiently, "defrag");
  const byItself = "While all voters run, --auto-defrag shrinks the files and ends the alarm. Otherwise go on by hand.";
  return [
    ...(store.compactRevision < store.revision ? [`Remove all old revisions with ${compact}.`] : []),
    ...(member.options.autoDefrag === true ? [byItself] : []),
    `Shrink the files with ${defragment}.`,
    ...(served.length < present.length
      ? ["A learner that runs etcd must be stopped for this, and needs quorateutl defrag."]
      : []),
    `Then run ${adviceHere(member, "alarm", "disarm")}.`,
    "If the database stays full, delete keys and repeat these steps, or raise --quota-backend-bytes on all members.",
  ];
}

/** Explains `noSpace`. */
export function explainQuota(view: RefusalContext): Explained {
  const { member } = view;
  const { quotaBytes, requestBytesMax } = member.options;
  const { backend } = member.storage;
  const size = backend.size();
  const ids = alarmed(member, AlarmType.NOSPACE);
  const isOnlyOwn = ids.length > 0 && ids.every((id) => id === member.id);
  // A compaction cannot be undone, so it is not advised if only the alarm is left.
  const hasRoom = isOnlyOwn && (quotaBytes <= 0 || size + requestBytesMax < quotaBytes);
  const sentences = [
    ids.length === 0
      ? "This write would reach the quota. It is refused, and so are later ones."
      : `The alarm NOSPACE of ${ids.map((id) => nameOf(member, id)).join(", ")} refuses writes. Reads and deletions work.`,
    `The database of ${nameOf(member, member.id)} has ${mebibytes(size)}, and ${
      quotaBytes > 0 ? `a quota of ${mebibytes(quotaBytes)}` : "no quota"
    }.`,
    ...(hasRoom ? [`It has room again, so run ${adviceHere(member, "alarm", "disarm")}.`] : freeingSteps(view)),
  ];
  return {
    explanation: sentences.join(" "),
    details: {
      sizeBytes: String(size),
      quotaBytes: String(Math.max(0, quotaBytes)),
      revision: String(member.stateMachine.store.revision),
      alarmIds: ids.map(hexId).join(),
    },
  };
}

/** Explains `corrupt`. The member with other data may hold the only copy of a write, so its directory is kept. */
export function explainCorruption(view: RefusalContext): Explained {
  const { member } = view;
  const ids = alarmed(member, AlarmType.CORRUPT);
  const names = ids.filter((id) => id !== noMember).map((id) => nameOf(member, id));
  const compare = ctlAdvice(endpointsOf(presentVoters(view)), "endpoint", "hashkv");
  const sentences = [
    names.length === 0
      ? "The alarm CORRUPT refuses requests: no majority of the members has the same data."
      : `The alarm CORRUPT refuses requests: the data of ${names.join(", ")} differ from those of other members.`,
    `Compare the members with ${compare}.`,
    corruptionAdvice(member.options),
    `Then run ${adviceHere(member, "alarm", "disarm")}.`,
  ];
  return { explanation: sentences.join(" "), details: { alarmIds: ids.map(hexId).join() } };
}
