import { KvError, type Setting } from "@quorate/api";
import type { MemberId, Signal } from "@quorate/base";
import type { ExtensionRow } from "@quorate/state";
import {
  checkSettings,
  listSettings,
  pinnedTermKey,
  pinRow,
  profileOf,
  settingRow,
  settingsOf,
  zoneOf,
} from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import type { Leadership } from "../../elections/leadership.ts";
import type { WriteCaller } from "../../requests/caller.ts";
import type { Requests } from "../../requests/requests.ts";

/** The calls with which an operator configures the policy. Any member accepts them. They reject with a `KvError`. */
export class ClusterSettings {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "proposeExtension" | "whenLinearizable">;
  readonly #leadership: Pick<Leadership, "transferTo">;

  constructor(
    context: MemberContext,
    requests: Pick<Requests, "proposeExtension" | "whenLinearizable">,
    leadership: Pick<Leadership, "transferTo">,
  ) {
    this.#context = context;
    this.#requests = requests;
    this.#leadership = leadership;
  }

  async get(): Promise<Setting[]> {
    await this.#requests.whenLinearizable();
    return listSettings(this.#context.storage.stateMachine.extension);
  }

  /** Stores the given settings atomically, and returns all settings. */
  async set(given: readonly Setting[], caller?: WriteCaller): Promise<Setting[]> {
    await this.#requests.whenLinearizable();
    const { stateMachine } = this.#context.storage;
    const ids = stateMachine.membership.list().map(({ id }) => id);
    const zones = new Set(ids.flatMap((id) => zoneOf(stateMachine, id) || []));
    const settings = checkSettings(given, [...zones].sort());
    // A restore also brings settings into a cluster that runs with etcd's flags.
    const areStored = settings.every((setting) => stateMachine.extension.get(settingRow(setting).key) !== undefined);
    if (!areStored && ids.every((id) => profileOf(stateMachine, id)?.reserve === undefined)) {
      const explanation =
        "These settings apply to members that run `quorate start`, and this cluster has none. Move the members to that line first.";
      throw new KvError("badSetting", { explanation });
    }
    // A new setting overrides the operator's earlier choices, so it clears the pins of the roles or of the leader.
    const unpinned = ({ name }: Setting): ExtensionRow[] => {
      if (name === "voters") return ids.map((id) => pinRow(id, ""));
      return name === "leader-zone" ? [{ key: pinnedTermKey, value: "" }] : [];
    };
    await this.#requests.proposeExtension([...settings.map(settingRow), ...settings.flatMap(unpinned)], { caller });
    this.#context.logger.log("info", "changed settings of the cluster", {
      settings: settings.map(({ name, value }) => `${name}=${value}`),
    });
    return listSettings(this.#context.storage.stateMachine.extension);
  }

  /** etcd's `MoveLeader`. `leader-zone` leaves this leader alone until the next election. */
  async chooseLeader(id: MemberId, signal?: Signal): Promise<void> {
    const { node, storage } = this.#context;
    await this.#leadership.transferTo(id, signal);
    if (settingsOf(storage.stateMachine.extension).leaderZone === "") return;
    await this.#requests.proposeExtension([{ key: pinnedTermKey, value: String(node.term) }]);
  }
}
