/** Reads during changes of the leader: M30 to M32. */
import { MessageType } from "@quorate/raft";
import { busyPlan, runClients } from "./load.ts";
import type { Scenario } from "./scenario-cluster.ts";

const oldLeaderReads: Scenario = {
  id: "M30",
  title: "a former leader returns no old value when late responses confirm a read",
  members: 3,
  plan: busyPlan,
  run: async (cluster) => {
    await cluster.ready();
    for (let round = 0; round < 8; round++) {
      const old = await cluster.leader();
      await cluster.mustPut("x", `old ${round}`);
      const [a, b] = cluster.others(old) as [string, string];
      for (const other of [a, b]) {
        const link = cluster.world.network.link(cluster.node(other), cluster.node(old));
        link.delayUs = 300_000;
        link.duplicate = 500;
      }
      for (let i = 0; i < 5; i++) cluster.get(old, "x").catch(() => undefined);
      await cluster.wait(100);
      cluster.cut(old, a);
      cluster.cut(old, b);
      for (let i = 0; i < 5; i++) cluster.get(old, "x").catch(() => undefined);
      await cluster.anotherLeader(old, 6_000);
      await cluster.mustPut("x", `new ${round}`);
      let late: string | undefined;
      cluster.get(old, "x").then(
        (value) => {
          late = value;
        },
        () => undefined,
      );
      await cluster.wait(2_000);
      cluster.expect(late === undefined || late === `new ${round}`, "G1", `the old leader read ${late}`);
      cluster.heal();
      await runClients(cluster, 1);
      await cluster.converged();
    }
  },
};

const freshLeaderReads: Scenario = {
  id: "M31",
  title: "a new leader that has not committed anything yet returns all acknowledged writes",
  members: 3,
  run: async (cluster) => {
    await cluster.ready();
    for (let round = 0; round < 8; round++) {
      const old = await cluster.leader();
      await cluster.mustPut("x", String(round));
      cluster.kill(old);
      const next = await cluster.anotherLeader(old);
      const member = cluster.member(next);
      cluster.expect(member.appliedTerm < member.term, "script", "it has committed an entry of its term");
      const value = await cluster.get(next, "x");
      cluster.expect(member.appliedTerm === member.term, "M31", "it answered before it had committed anything");
      cluster.expect(value === String(round), "G1", `the new leader read ${value} after ${round}`);
      await cluster.bootAndWait(old);
      await cluster.converged();
    }
  },
};

const changeAndAnswer: Scenario = {
  id: "M32",
  title:
    "a read succeeds when its response arrives together with a new leader, and the next one returns the newest value",
  members: 5,
  run: async (cluster) => {
    const [leader, reader, ...rest] = await cluster.ready();
    await cluster.mustPut("x", "old");
    await cluster.converged();
    const sent: MessageType[] = [];
    cluster.output.onSend.push((name, { type, to }) => {
      if (to !== cluster.member(reader).id) return;
      if (name === leader && type === MessageType.readIndexResp) sent.push(type);
      if (name !== leader && type === MessageType.app) sent.push(type);
    });
    const read = cluster.attempt(cluster.get(reader, "x"));
    // The reader is paused after its request. When it resumes, it handles all messages at once, in order of arrival.
    await cluster.until("the question to leave", () => cluster.output.lastSent(reader) === MessageType.readIndex);
    cluster.pause(reader, 5_000);
    const wakesUs = cluster.world.scheduler.nowUs + 5_000_000;
    await cluster.until("the answer to be on its way", () => sent.length > 0, 2_000);
    await cluster.wait(200);
    for (const other of rest) cluster.split([leader], [other]);
    await cluster.anotherLeader(leader, 6_000);
    await cluster.mustPut("x", "new", 1_000);
    cluster.expect(
      read.state === "open" && cluster.world.scheduler.nowUs < wakesUs,
      "script",
      "the reader woke too early",
    );
    cluster.expect(sent[0] === MessageType.readIndexResp, "script", "the answer did not come first");
    cluster.expect(sent.includes(MessageType.app), "script", "the reader cannot learn of the new leader");
    await cluster.until("the read to end", () => read.state !== "open");
    cluster.expect(read.endUs - wakesUs < 50_000, "M32", "the read ended in a later turn");
    cluster.expect(read.state === "done", "M32", `${read.state}: ${read.value} ${read.reason}`);
    cluster.expect((await cluster.get(reader, "x")) === "new", "G1", "the next read is old");
    cluster.heal();
    await cluster.converged();
  },
};

export const readScenarios: readonly Scenario[] = [oldLeaderReads, freshLeaderReads, changeAndAnswer];
