import { type AlarmMember, AlarmType, decodeAlarmMember, encodeAlarmMember } from "@quorate/api";
import { copyBytes, emptyBytes, type MemberId, type Steps } from "@quorate/base";
import type { StateTable } from "./ports.ts";
import { eachRow } from "./table-rows.ts";

const nameOf = (memberId: MemberId, type: number): string => `${type} ${memberId}`;

/**
 * The active alarms, in memory and in the `alarm` bucket. An alarm of one member affects all members. Clients can
 * activate any number of alarms, also of unknown types and members.
 */
export class Alarms {
  readonly #table: StateTable;
  readonly #active: Map<string, AlarmMember> = new Map();
  /** The number of active alarms of each type. */
  readonly #counts: Map<number, number> = new Map();

  /** Call `load` before the first use if the bucket may have alarms. */
  constructor(table: StateTable) {
    this.#table = table;
  }

  /** Reads all alarms from the database. */
  *load(): Steps<void> {
    yield* eachRow(this.#table, (key) => {
      this.#add(decodeAlarmMember(copyBytes(key)));
      return true;
    });
  }

  #add(alarm: AlarmMember): void {
    this.#active.set(nameOf(alarm.memberId, alarm.alarm), alarm);
    this.#counts.set(alarm.alarm, this.#countOf(alarm.alarm) + 1);
  }

  #countOf(type: number): number {
    return this.#counts.get(type) ?? 0;
  }

  /** The number of active alarms. */
  get size(): number {
    return this.#active.size;
  }

  /** Returns the active alarms of one type. The default `NONE` returns all of them. */
  list(type: number = AlarmType.NONE): AlarmMember[] {
    return [...this.#active.values()].filter((alarm) => type === AlarmType.NONE || alarm.alarm === type);
  }

  get noSpace(): boolean {
    return this.#countOf(AlarmType.NOSPACE) > 0;
  }

  get corrupt(): boolean {
    return this.#countOf(AlarmType.CORRUPT) > 0;
  }

  /** Activates an alarm, and returns it. Does nothing for the type `NONE`. */
  activate(memberId: MemberId, type: number): AlarmMember[] {
    if (type === AlarmType.NONE) return [];
    const alarm: AlarmMember = { memberId, alarm: type };
    if (!this.#active.has(nameOf(memberId, type))) {
      this.#add(alarm);
      this.#table.put(encodeAlarmMember(alarm), emptyBytes);
    }
    return [alarm];
  }

  /** Deactivates an alarm, and returns it if it was active. */
  deactivate(memberId: MemberId, type: number): AlarmMember[] {
    const alarm = this.#active.get(nameOf(memberId, type));
    if (alarm === undefined) return [];
    this.#active.delete(nameOf(memberId, type));
    this.#counts.set(type, this.#countOf(type) - 1);
    this.#table.delete(encodeAlarmMember(alarm));
    return [alarm];
  }
}
