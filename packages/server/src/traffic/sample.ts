import {
  addTraffic,
  noTraffic,
  type TrafficAmounts,
  type TrafficResponse,
  type TrafficRow,
  TrafficTable,
} from "@quorate/api";
import { bytesOfText, emptyBytes, utf8Encode } from "@quorate/base";

const countedRowsMax = 1024;
const sentRowsMax = 100;
const depthMax = 3;
export const prefixBytesMax = 128;

/** Returns the first levels of a key. The last level of a short key is the key itself, so a hot key shows too. */
export function prefixesOf(wholeKey: string): string[] {
  const key = wholeKey.slice(0, prefixBytesMax);
  const prefixes: string[] = [];
  for (let end = 0; end < key.length && prefixes.length < depthMax;) {
    end = key.indexOf("/", end + 1) + 1 || key.length;
    prefixes.push(key.slice(0, end));
  }
  return prefixes;
}

/** What the clients of this member have done since an operator has asked. */
export class TrafficSample {
  readonly #total: TrafficAmounts = noTraffic();
  readonly #clients: TrafficTable = new TrafficTable(countedRowsMax, this.#total);
  readonly #prefixes: TrafficTable = new TrafficTable(countedRowsMax, this.#total);

  addClient(client: string, amounts: Partial<TrafficAmounts>): void {
    addTraffic(this.#total, amounts);
    this.#clients.add(client, amounts);
  }

  /** @param key one character for each byte. */
  addKey(key: string, amounts: Partial<TrafficAmounts>): void {
    for (const prefix of prefixesOf(key)) this.#prefixes.add(prefix, amounts);
  }

  toResponse(): Omit<TrafficResponse, "header"> {
    const rowsOf = (table: TrafficTable, encode: (name: string) => Uint8Array): TrafficRow[] =>
      table.heaviest(sentRowsMax).map(([name, amounts]) => ({ name: encode(name), ...amounts }));
    return {
      total: { name: emptyBytes, ...this.#total },
      clients: rowsOf(this.#clients, utf8Encode),
      prefixes: rowsOf(this.#prefixes, bytesOfText),
    };
  }
}
