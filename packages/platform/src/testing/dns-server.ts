/** A DNS server over UDP (RFC 1035), with records for addresses, reverse lookups and services. */
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { type NameSettings, toNameSettings } from "../names/settings.ts";

export interface DnsRecords {
  readonly address?: string | readonly string[];
  /** As 32 hexadecimal digits. `dropped` leaves only these queries without an answer. */
  readonly ipv6?: string;
  readonly pointer?: string;
  readonly services?: readonly { readonly name: string; readonly port: number }[];
}

const types = { a: 1, ptr: 12, aaaa: 28, srv: 33 } as const;
const words = (...numbers: number[]): Buffer => Buffer.from(numbers.flatMap((number) => [number >> 8, number & 255]));
const encodeName = (name: string): Buffer =>
  Buffer.concat([...name.split("."), ""].map((label) => Buffer.from([label.length, ...Buffer.from(label)])));

function dataOf({ address, ipv6, pointer, services = [] }: DnsRecords, type: number): Buffer[] {
  if (type === types.a && address !== undefined)
    return [address].flat().map((one) => Buffer.from(one.split(".").map(Number)));
  if (type === types.aaaa && ipv6 !== undefined) return [Buffer.from(ipv6, "hex")];
  if (type === types.ptr && pointer !== undefined) return [encodeName(pointer)];
  return type === types.srv
    ? services.map(({ name, port }) => Buffer.concat([words(0, 0, port), encodeName(name)]))
    : [];
}

export class DnsServer {
  /** Other names do not exist. */
  readonly names: Map<string, DnsRecords | "dropped" | "refused"> = new Map();
  /** The names whose IPv4 address was asked for. */
  readonly asked: string[] = [];
  readonly #socket: Socket = createSocket("udp4", (query, { address, port }) => {
    const answer = this.#answer(query);
    if (answer !== undefined) this.#socket.send(answer, port, address);
  });

  async listen(address = "127.0.0.1", port = 0): Promise<this> {
    await once(this.#socket.bind(port, address), "listening");
    return this;
  }

  /** Returns the settings of a machine that asks this server. */
  settings(more: Partial<NameSettings> = {}): NameSettings {
    const { address, port } = this.#socket.address();
    const facts = { resolvConf: "search .", nsswitchConf: "", hosts: "", hostName: "", platform: "linux", env: {} };
    return { ...toNameSettings(facts), servers: [`${address}:${port}`], ...more };
  }

  #answer(query: Buffer): Buffer | undefined {
    const labels: string[] = [];
    let at = 12;
    for (; query.readUInt8(at) > 0; at += query.readUInt8(at) + 1)
      labels.push(query.toString("latin1", at + 1, at + 1 + query.readUInt8(at)));
    const name = labels.join(".").toLowerCase();
    const type = query.readUInt16BE(at + 1);
    if (type === types.a) this.asked.push(name);
    const records = this.names.get(name);
    if (records === "refused")
      return Buffer.concat([words(query.readUInt16BE(0), 0x8185, 1, 0, 0, 0), query.subarray(12, at + 5)]);
    if (records === "dropped" || (type === types.aaaa && records?.ipv6 === "dropped")) return undefined;
    const all = dataOf(records ?? {}, type);
    const header = words(query.readUInt16BE(0), records === undefined ? 0x8583 : 0x8580, 1, all.length, 0, 0);
    const answers = all.flatMap((data) => [words(0xc00c, type, 1, 0, 300, data.length), data]);
    return Buffer.concat([header, query.subarray(12, at + 5), ...answers]);
  }

  close(): void {
    this.#socket.close();
  }
}
