/** The changes of keys and leases that the page can ask for. */
import { isUtf8 } from "node:buffer";
import {
  CompareResult,
  CompareTarget,
  decodeKeyValue,
  newCompare,
  newDeleteRangeRequest,
  newPutRequest,
  newRequestOp,
  shellWord,
} from "@quorate/api";
import { goQuoteBytes, hexId, leaseHex, toLeaseId } from "@quorate/base";
import { isOutcomeUnknown } from "@quorate/client";
import { counted } from "@quorate/doctor";
import {
  applyUndo,
  isCompactedError,
  keyWord,
  planLines,
  planSummary,
  planRevert,
  type RevertPlan,
  scanCostOf,
  rangeOfPrefix,
  readKeys,
  shortKeyText as named,
  skipLine,
  type Skipped,
} from "@quorate/keys";
import type { Actions, Tools } from "./actions.ts";
import { readLease, readLock } from "./leases.ts";
import { type LeaseRow, rowsPerPage } from "./messages.ts";
import { bytesOf, counterOf, NewerWritesRefusal, parseIdField, PartialRefusal, Refusal } from "./rows.ts";
import { areKeysBack } from "./undo-offer.ts";

const searchSilenceMs = 5000;

const isPlain = (bytes: Buffer): boolean => isUtf8(bytes) && !/\p{Cc}/u.test(bytes.toString());

/** A transaction reads its keys and values in Go's quotes, so it can name any bytes. */
const txnCommand = (start: string, lines: readonly string[]): string =>
  `printf '%s\\n' ${[...lines, "", ""].map(shellWord).join(" ")} | ${start} txn`;

function keyOf(base64: string): Buffer {
  const key = bytesOf(base64);
  if (key.length === 0)
    throw new Refusal("The key is empty. The console does not write it, and does not delete the whole store.");
  return key;
}

const undoCommand = (ctl: Tools["ctl"], key: Buffer, isPrefix: boolean, ...flags: string[]): string =>
  // A shell would cut the key at a zero byte, and the command would change other keys.
  key.includes(0)
    ? "# No command line can contain the zero byte of this key."
    : `${ctl("undo", ...flags, isPrefix ? "--prefix" : "--")} ${keyWord(key)}`;

const skipsText = (summary: string, skipped: readonly Skipped[]): string =>
  [summary, ...skipped.slice(0, rowsPerPage).map(skipLine)].join("\n");

/** The keys of a lease, as far as a preview shows them. */
const shownKeys = ({ keyCount, keys }: LeaseRow): string => `${keyCount} ${keys.join()}`;

export const keyActions: Pick<Actions, "save" | "delete" | "undo" | "revoke"> = {
  save: ({ client, ctl }, change) => {
    const key = keyOf(change.key);
    const value = bytesOf(change.value);
    const modRevision = counterOf(change.modRevision);
    const lease = toLeaseId(change.lease === undefined ? 0n : parseIdField(change.lease));
    const put = `put ${lease === 0n ? "" : `--lease=${leaseHex(lease)} `}-- ${goQuoteBytes(key)} ${goQuoteBytes(value)}`;
    /** An attempt whose response was lost may have written the value. */
    const isSaved = async (): Promise<boolean> =>
      (await client.range({ key })).kvs
        .map((row) => decodeKeyValue(row))
        .some((now) => value.equals(now.value) && now.lease === lease);
    return {
      preview: async () => ({
        title: `${modRevision === 0 ? "Create" : "Save"} ${named(key)}`,
        effects: [
          modRevision === 0
            ? "It is written only if the key does not exist."
            : `It is written only if the key is unchanged since revision ${modRevision}.`,
        ],
        command: txnCommand(ctl(), [`mod(${goQuoteBytes(key)}) = "${modRevision}"`, "", put]),
      }),
      run: async () => {
        const compare = [{ ...newCompare(), key, target: CompareTarget.MOD, modRevision }];
        const success = [{ ...newRequestOp(), requestPut: { ...newPutRequest(), key, value, lease } }];
        const { succeeded } = await client.txn({ compare, success }).catch(async (error: unknown) => {
          if (isOutcomeUnknown(error) && (await isSaved().catch(() => false))) return { succeeded: true };
          throw error;
        });
        if (!succeeded && !(await isSaved()))
          throw new Refusal(
            "Another client has written this key meanwhile. Nothing was saved. Your text is still in the editor, which shows what has changed.",
          );
      },
    };
  },

  delete: ({ client, ctl }, change) => {
    const key = keyOf(change.key);
    const range = change.isPrefix ? rangeOfPrefix(key) : { key };
    const words = ["del", ...(change.isPrefix ? ["--prefix"] : []), "--"];
    const absence = change.isPrefix ? `No key begins with ${named(key)}.` : `${named(key)} does not exist.`;
    return {
      preview: async () => {
        const { count, header } = await client.range({ ...range, countOnly: true });
        if (count === 0) throw new Refusal(`There is nothing to delete. ${absence}`);
        return {
          title: `Delete ${counted(count, "key")}`,
          effects: [
            change.isPrefix ? `All keys that begin with ${named(key)} are deleted.` : `${named(key)} is deleted.`,
          ],
          command: isPlain(key)
            ? ctl(...words, key.toString())
            : txnCommand(ctl(), ["", `${words.join(" ")} ${goQuoteBytes(key)}`]),
          basis: String(header?.revision ?? 0),
        };
      },
      run: async (basis) => {
        const isOld = {
          result: CompareResult.LESS,
          target: CompareTarget.MOD,
          modRevision: counterOf(Number(basis)) + 1,
        };
        const success = [{ ...newRequestOp(), requestDeleteRange: { ...newDeleteRangeRequest(), ...range } }];
        const { succeeded, header, responses } = await client.txn({
          compare: change.isForced === true ? [] : [{ ...newCompare(), ...range, ...isOld }],
          success,
        });
        if (!succeeded)
          throw new NewerWritesRefusal(
            `Another client has written ${change.isPrefix ? "keys there" : "this key"} since this dialog opened. Nothing was deleted. Look again, or delete anyway, which includes the new writes.`,
          );
        const deleted = responses[0]?.responseDeleteRange?.deleted ?? 0;
        if (deleted === 0)
          throw new Refusal(
            `Nothing was deleted, because ${change.isPrefix ? "these keys have" : "this key has"} disappeared since this dialog opened.`,
          );
        if (header === undefined) return undefined;
        const isAlive = async (id: bigint): Promise<boolean> => (await client.leaseTimeToLive(toLeaseId(id))).ttl >= 0;
        return {
          text: `Deleted ${change.isPrefix ? `${counted(deleted, "key")} with the prefix ` : ""}${named(key)}.`,
          undo: { kind: "undo", key: change.key, isPrefix: change.isPrefix, revision: header.revision - 1 },
          commandNow: () => undoCommand(ctl, key, change.isPrefix, `--revisions=${header.revision}`),
          isUndone: () =>
            areKeysBack(readKeys(client, range, header.revision - 1), readKeys(client, range, 0), isAlive),
        };
      },
    };
  },

  undo: ({ client, ctl }, change) => {
    const key = keyOf(change.key);
    const past = counterOf(change.revision);
    const range = change.isPrefix ? rangeOfPrefix(key) : { key };
    const command = (...flags: string[]): string => undoCommand(ctl, key, change.isPrefix, ...flags);
    const deletion = past + 1;
    const planAt = async (basis?: number): Promise<RevertPlan> => {
      const cost = await scanCostOf(client, key);
      try {
        return await planRevert(client, {
          ranges: [range],
          spans: [{ first: deletion, last: deletion }],
          basis,
          cost,
          silenceMs: searchSilenceMs,
        });
      } catch (error) {
        if (!isCompactedError(error)) throw error;
        const fromBackup = command(`--to-revision=${past}`, "--deleted-only", "--from=TARGET");
        throw new Refusal(`Revision ${past} is compacted. With a continuous backup, run:\n${fromBackup}`);
      }
    };
    return {
      preview: async () => {
        const plan = await planAt();
        if (plan.transactions.length === 0) {
          const why =
            plan.skipped.length === 0
              ? "The keys are back already."
              : `It would skip ${counted(plan.skipped.length, "key")}:`;
          throw new Refusal(skipsText(`This undo would restore nothing. ${plan.doubt ?? why}`, plan.skipped));
        }
        const lines = [...planLines(plan)];
        const more = lines.length > rowsPerPage ? [`and ${counted(lines.length - rowsPerPage, "more key")}`] : [];
        return {
          title: `Undo the deletion of ${named(key)}`,
          effects: [
            planSummary(plan),
            "A key that changes after this preview is not overwritten.",
            plan.doubt ?? [],
            plan.warnings,
          ].flat(),
          difference: [...lines.slice(0, rowsPerPage), ...more],
          command: command(`--revisions=${deletion}`),
          basis: `${plan.basis} ${plan.skipped.length}`,
        };
      },
      run: async (basis) => {
        const [revision, announced = 0] = basis.split(" ").map(Number);
        const plan = await planAt(counterOf(revision));
        const applied = await applyUndo(client, plan);
        if (applied.revisions.length === 0)
          throw new Refusal(skipsText("The undo has restored nothing.", [...plan.skipped, ...applied.skipped]));
        // The plan is that of the preview, unless a lease has ended since.
        const skipped = [...(plan.skipped.length > announced ? plan.skipped : []), ...applied.skipped];
        if (skipped.length > 0)
          throw new PartialRefusal(
            skipsText(`The undo has skipped ${counted(skipped.length, "key")}, and has finished the rest.`, skipped),
          );
      },
    };
  },

  revoke: ({ client, ctl }, change) => {
    const id = toLeaseId(parseIdField(change.id));
    return {
      preview: async () => {
        const lease = await readLease(client, id);
        if (lease === undefined) throw new Refusal("This lease has ended already.");
        const { keys, keyCount } = lease.row;
        const locks = (
          await Promise.all(lease.lockNames.slice(0, rowsPerPage).map((name) => readLock(client, name)))
        ).map(({ name, queue: [holder, next], holders }) => {
          const lock = named(bytesOf(name));
          if (holders > 1)
            return `Its owner loses its share of ${lock} or its place in the queue, and may not notice at once.`;
          if (holder?.lease !== hexId(id)) return `Its owner loses its place in the queue for ${lock}.`;
          return `Its owner loses ${lock}, and may not notice at once. ${next === undefined ? "Nobody waits for it." : `Lease ${next.lease} gets it.`}`;
        });
        const listed = `${keys.map((key) => named(bytesOf(key))).join(", ")}${keyCount > keys.length ? ", …" : ""}`;
        const deleted = keyCount === 0 ? "It has no keys." : `${counted(keyCount, "key")} will be deleted: ${listed}.`;
        return {
          title: `Revoke lease ${hexId(id)}`,
          effects: [...locks, deleted],
          command: ctl("lease", "revoke", "--", leaseHex(id)),
          basis: shownKeys(lease.row),
        };
      },
      run: async (basis) => {
        const lease = await readLease(client, id);
        if (lease !== undefined && shownKeys(lease.row) !== basis)
          throw new Refusal("The lease has other keys than this dialog shows. It was not revoked. Look again.");
        await client.leaseRevoke(id);
      },
    };
  },
};
