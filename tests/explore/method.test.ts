/** Compares the shortcuts of the exhaustive search with plain methods that take none. */
import { SeededRandom } from "@quorate/base";
import * as unchanged from "@quorate/explore";
import { expect, test } from "vitest";
import { importWithOpenFields } from "../../scripts/lib/open-fields.mjs";
import { seeds } from "../support/index.ts";

const open = await importWithOpenFields();

const three = { members: 3, voters: 3, terms: 1, puts: 0, crashes: 0 };

test.each([
  { ...three, plans: [["remove m3", "remove m2"]] },
  { ...three, crashes: 1 },
  { ...three, members: 4, learners: 1, candidates: [2], proposers: [1], plans: [["add m4"]] },
  { ...three, loss: "rolled back", loser: 2, candidates: [3] },
])("the decision diagrams have as many states as a search that takes them one by one: %j", (scope) => {
  const steps = new open.ClusterSteps(scope, new open.FieldKeeper());
  const rows = new Map([[String(steps.first), steps.first]]);
  for (const row of rows.values()) for (const { next } of steps.from(row)) rows.set(String(next), next);
  expect(rows.size).toBeGreaterThan(1000);
  expect(open.searchScope(scope, 0)).toMatchObject({ kind: "finished", states: rows.size });
});

test.each(unchanged.scopes)(
  "on random runs in the scope $name, stored and merged members act as the unchanged code does",
  (scope) => {
    const stored = new open.ClusterSteps(scope, new open.FieldKeeper());
    for (const seed of seeds(2, 50)) {
      const random = new SeededRandom(seed);
      const plain = new unchanged.ClusterSteps(scope, new unchanged.InputKeeper(scope));
      const seenIn = (steps, row) => ({
        members: steps.membersIn(row).map((one) => [one.host.raw.status(), one.host.disk, one.outbox(scope)]),
        steps: steps.from(row).map(unchanged.clusterStepText),
      });
      let [storedRow, plainRow] = [stored.first, plain.first];
      for (let count = 0; count < 30; count++) {
        expect(seenIn(stored, storedRow), `seed ${seed}`).toEqual(seenIn(plain, plainRow));
        const choices = [...stored.from(storedRow).entries()].filter(([, { next }]) => `${next}` !== `${storedRow}`);
        if (choices.length === 0) break;
        // Half of the steps deliver a request, so that the faults do not use up the start of each run.
        const answers = random.below(2) === 0 ? choices.filter(([, { isAnswered }]) => isAnswered) : [];
        const among = answers.length > 0 ? answers : choices;
        const [at, step] = among[random.below(among.length)];
        [storedRow, plainRow] = [step.next, plain.from(plainRow)[at].next];
      }
    }
  },
);
