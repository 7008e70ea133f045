import { expect, test } from "vitest";
import { runSimulator } from "../run-simulator.ts";

/** Each part has its own file, so that several cores can share the stories. */
const parts = 2;
/** These files get only the time that other tests leave, so they can last as long as all of them. */
const timeoutMs = 70 * 60_000;

export function testPart(part: number): void {
  test(`part ${part} of all stories with two steps splits no cluster and loses no write`, {
    timeout: timeoutMs,
  }, () => {
    const lines = runSimulator({
      program: "stories",
      args: ["--steps=2", `--part=${part}/${parts}`],
      timeoutMs,
    });
    expect(lines).toEqual([expect.stringMatching(/^(\d{4,}) of \1 stories: \d+ served, \d+ advised, 0 failed$/)]);
  });
}
