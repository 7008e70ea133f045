/**
 * Crashes at every operation of the recorded runs, with a limited number of images. `npm run crash-explorer -- --full`
 * tries all.
 */
import { describe, expect, test } from "vitest";
import { scaled, testSeed } from "../../../tests/support/index.ts";
import { explore, type RecordedRun } from "./explorer.ts";
import { defaultBounds } from "./loss-patterns.ts";
import { exploreSecondCrashes, openNamedImage } from "./second-crash.ts";
import { record } from "./recorder.ts";
import { runs } from "./runs.ts";

const seed = testSeed;
const secondCrashBounds = { pairs: 3, sectors: 2, random: 1 };

describe.each(runs)("$name", (run) => {
  let recording: Promise<RecordedRun> | undefined;
  const recorded = (): Promise<RecordedRun> => {
    recording ??= record(run);
    return recording;
  };

  test(`a member recovers exactly the acknowledged data after a crash at any disk operation: ${run.about}`, async () => {
    const { images, failures } = await explore(await recorded(), {
      bounds: defaultBounds,
      seed,
      imagesMax: scaled(80, 200),
    });
    expect(failures.slice(0, 3), `TEST_SEED=${seed}`).toEqual([]);
    expect(images).toBeGreaterThan(50);
  });

  test(`a restarted member recovers from a second crash: ${run.name}`, async () => {
    const options = { bounds: secondCrashBounds, seed, restartsMax: 16, imagesMax: 12 };
    const { images, failures } = await exploreSecondCrashes(await recorded(), options);
    expect(failures.slice(0, 3), `TEST_SEED=${seed}`).toEqual([]);
    expect(images).toBeGreaterThan(100);
  });

  test("is recorded in the same way each time", async () => {
    const a = await recorded();
    const b = await record(run);
    expect(b.journal.length).toBe(a.journal.length);
    expect(b.journal.map(({ kind }) => kind)).toEqual(a.journal.map(({ kind }) => kind));
    const at = Math.floor(a.journal.length / 2);
    expect(await openNamedImage(b, `${at}:all`)).toBeUndefined();
    expect(await openNamedImage(b, `${at}:killed`)).toBeUndefined();
  });
});
