import { EntryType } from "@quorate/raft";
import { expect, test, vi } from "vitest";
import { MemberLog } from "../machine/member-log.ts";
import { ConfigLag } from "./config-lag.ts";
import { DurablePromises } from "./durable-promises.ts";
import { GlobalLog } from "./global-log.ts";

function logWith(written, durable) {
  const log = new MemberLog(new GlobalLog());
  written.forEach((term, at) => log.written.set(at + 1, term));
  durable.forEach((term, at) => log.durable.set(at + 1, term));
  log.durableState = { term: 3 };
  return log;
}

test("an acknowledgement needs a durable entry, unless a later term cuts that off or has done so", () => {
  const acknowledge = (log) => () => new DurablePromises().onAcknowledge("m1", 1n, log, { term: 2, index: 3 });
  expect(acknowledge(logWith([1, 2, 2], [1, 2]))).toThrow("while its disk has 2");
  expect(acknowledge(logWith([1, 2, 2], [1, 1, 1]))).toThrow("of term 1 on its disk");
  expect(acknowledge(logWith([1, 3], [1, 2, 2]))).not.toThrow();
  expect(acknowledge(logWith([1, 3], [1, 3]))).not.toThrow();
});

test("a late request for votes is judged by the log that it names", () => {
  const log = Object.assign(logWith([1, 1, 1], []), { entryAt: () => ({ type: EntryType.confChange }) });
  expect(() => new ConfigLag().onCandidate("m1", log, 1, 2)).not.toThrow();
  expect(() => new ConfigLag().onCandidate("m1", log, 1, 3)).toThrow("with 2 changes");
});

test("after a power cut, an entry may follow one that was not known to be durable", () => {
  const onEntry = vi.fn();
  const log = new MemberLog(new GlobalLog(), { onEntry });
  const secondEntry = [16, 1, 24, 2];
  const record = [8, 2, 26, secondEntry.length, ...secondEntry];
  log.onPowerCut();
  log.onWrite(1, Uint8Array.of(record.length, 0, 0, 0, 0, 0, 0, 0, ...record));
  expect(onEntry).toHaveBeenCalledWith(expect.objectContaining({ index: 2, term: 1 }), expect.any(Number), -1);
});
