import { describe, expect, test } from "vitest";
import { Simulation, type SimulationOptions } from "./testing/simulation.ts";

const steps = 4000;

function runs(seeds: number, options: Omit<SimulationOptions, "seed">): void {
  for (let seed = 1; seed <= seeds; seed++) {
    const simulation = new Simulation({ ...options, seed });
    try {
      simulation.run(steps);
      expect(simulation.heal()).toBe(true);
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
    expect(simulation.invariants.committed.size).toBeGreaterThan(1);
  }
}

describe("random simulations (§3.6.3)", () => {
  test("three members keep all Raft invariants with random faults, and agree afterwards", () => {
    runs(25, { voters: 3 });
  });

  test("five members without pre-votes and quorum checks keep all Raft invariants with random faults", () => {
    runs(15, { voters: 5, node: { preVote: false, checkQuorum: false } });
  });

  test("clusters with random changes of members keep all Raft invariants with random faults", () => {
    runs(55, { voters: 3, membersMax: 6, changes: true });
  });

  test("two simulations with the same seed send the same messages", () => {
    const trace = (): number => {
      const simulation = new Simulation({ seed: 7, voters: 3, membersMax: 5, changes: true });
      simulation.run(2000);
      return simulation.trace;
    };
    expect(trace()).toBe(trace());
  });
});
