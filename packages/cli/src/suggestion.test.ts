import { MemoryDisk } from "@quorate/base/testing";
import { expect, test } from "vitest";
import { runCtl } from "./ctl/main.ts";
import { suggestionFor, wellKnown } from "./suggestion.ts";
import { FakeIo } from "./testing/fake-io.ts";
import { runUtl } from "./utl/main.ts";

async function run(line: string) {
  const [program, ...args] = line.split(" ");
  const io = new FakeIo({});
  const code = await (program === "quoratectl" ? runCtl(args, io) : runUtl(args, io, new MemoryDisk()));
  return { code, err: io.errors };
}

test.each([
  ["quoratectl backup verfy X", "quoratectl backup verify"],
  ["quoratectl bakup verify X", "quoratectl backup verify"],
  ["quoratectl backup restore X", "quorate init --from TARGET"],
  ["quoratectl snapshot restore x.db --data-dir d", "quorateutl snapshot restore"],
  ["quoratectl cluster-key create", "quorateutl cluster-key"],
  ["quoratectl init", "quorate init"],
  ["quoratectl set k v", "quoratectl put"],
  ["quoratectl gte k", "quoratectl get"],
  ["quoratectl member rm m1", "quoratectl member remove"],
  ["quoratectl help memebr", "quoratectl member"],
  ["quorateutl cluster-key create", "quorateutl cluster-key new"],
  ["quorateutl snapshot save x.db", "quoratectl snapshot save"],
  ["quoratectl member bogus", undefined],
])("%s fails, and suggests %s", async (line, suggestion) => {
  const { code, err } = await run(line);
  expect([code, /Did you mean `(.*)`/.exec(err)?.[1]]).toEqual([1, suggestion]);
});

test.each([
  ["strat", "quorate start"],
  ["put", "quoratectl put"],
  ["set", "quoratectl put"],
  ["status", "quoratectl member status"],
])("quorate %s suggests %s", (word, suggestion) => {
  expect(suggestionFor("quorate", [word], 0, [])).toBe(suggestion);
});

test("each command that another program suggests exists", async () => {
  for (const line of wellKnown.filter((one) => !one.startsWith("quorate ")))
    expect(await run(`${line} --help`), line).toEqual({ code: 0, err: "" });
});
