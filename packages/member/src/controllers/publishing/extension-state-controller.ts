import { hexId, type Job } from "@quorate/base";
import type { ExtensionChange, ExtensionRow } from "@quorate/state";
import { diskRows, profileRow, publishedDisk, supersedes } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import type { Requests } from "../../requests/requests.ts";

/** The profile depends on the files of certificates, so it is not built at each tick. */
const profileRefreshMs = 1000;

/**
 * Restores the extension state, which is the bucket `quorate`. A member loses that state when it runs as etcd, or gets
 * a snapshot from etcd. It then publishes its rows again, and the other members send theirs. It also publishes its
 * profile again when that changes.
 */
export class ExtensionStateController {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "proposeExtension">;
  #profile: ExtensionRow;
  #nextProfileMs = 0;
  readonly #job: Job;

  constructor(context: MemberContext, requests: Pick<Requests, "proposeExtension">) {
    this.#context = context;
    this.#requests = requests;
    this.#job = context.tasks.job();
    this.#profile = profileRow(context.localId, context.options);
  }

  /** Returns the extension rows that this member publishes, and asks for a copy of the others if it needs one. */
  extensionChange(): ExtensionChange {
    const { localId, storage } = this.#context;
    const rows = [this.#profile, ...diskRows(localId, storage.identity.record.disk)];
    rows.push(...(storage.options.bootstrapRows ?? []));
    return storage.stateMachine.extension.wantsCopy ? { rows, copyFor: hexId(localId) } : { rows };
  }

  /** Call this at each tick after this member has published its attributes. */
  onTick(): void {
    const { clock, localId, membership, options, storage } = this.#context;
    if (clock.nowMs() >= this.#nextProfileMs) {
      this.#nextProfileMs = clock.nowMs() + profileRefreshMs;
      this.#profile = profileRow(localId, options);
    }
    const { extension } = storage.stateMachine;
    if (extension.askers.size > 0 && extension.askers.delete(hexId(localId))) extension.onAsked();
    const { disk } = storage.identity.record;
    const isNewCopy = supersedes(disk, publishedDisk(storage.stateMachine, localId) ?? disk);
    const isComplete = !extension.wantsCopy && !isNewCopy && extension.get(this.#profile.key) === this.#profile.value;
    if ((isComplete && extension.askers.size === 0) || membership.get(localId) === undefined) return;
    this.#job.run(() => {
      const askers = [...extension.askers];
      extension.askers.clear();
      const { rows, copyFor } = this.extensionChange();
      const all = askers.length > 0 ? [...extension.rows(), ...rows] : rows;
      return this.#requests.proposeExtension(all, { copyFor }).catch(() => {
        for (const asker of askers) extension.askers.add(asker);
      });
    });
  }
}
