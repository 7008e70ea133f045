/** Adds the traffic samples of several members. */
import { addTraffic, isSameTraffic, noTraffic, type TrafficResponse, TrafficTable } from "@quorate/api";
import { textOfBytes, utf8Decode } from "@quorate/base";
import type { Top } from "../finding.ts";

const countedRowsMax = 2048;
const shownRowsMax = 20;

export function sumTraffic(samples: readonly TrafficResponse[]): Pick<Top, "total" | "clients" | "prefixes"> {
  const total = noTraffic();
  const clients = new TrafficTable(countedRowsMax, total);
  const prefixes = new TrafficTable(countedRowsMax, total);
  for (const sample of samples) {
    addTraffic(total, sample.total ?? {});
    for (const row of sample.clients) clients.add(utf8Decode(row.name), row);
    for (const row of sample.prefixes) prefixes.add(textOfBytes(row.name), row);
  }
  const rows = prefixes.heaviest(countedRowsMax);
  // A prefix tells nothing new if a longer one has all its traffic.
  const telling = rows.filter(
    ([name, amounts]) =>
      !name.endsWith("/") ||
      !rows.some(([other, its]) => other !== name && other.startsWith(name) && isSameTraffic(its, amounts)),
  );
  return {
    total,
    clients: clients.heaviest(shownRowsMax).map(([client, amounts]) => ({ client, ...amounts })),
    prefixes: telling.slice(0, shownRowsMax).map(([name, amounts]) => ({ prefix: btoa(name), ...amounts })),
  };
}
