/** Interrupted and unexpected snapshots: M33, M35, D11. */
import type { Member } from "@quorate/member";
import { MessageType, newMessage } from "@quorate/raft";
import { expectSameMembers } from "./expectations.ts";
import type { Scenario } from "./scenario-cluster.ts";

const twoSnapshots: Scenario = {
  id: "M33",
  title:
    "a follower that receives two snapshots in a short time installs them one after the other, or ignores the second",
  members: 5,
  plan: { snapshotCount: 5, catchUpEntries: 1 },
  run: async (cluster) => {
    const [, lagging] = await cluster.ready();
    cluster.isolate(lagging);
    for (let i = 0; i < 40; i++) await cluster.mustPut(`k${i}`, String(i));
    const id = cluster.id(lagging);
    let snapshots = 0;
    cluster.output.onSend.push((_, { type, to }) => {
      if (type === MessageType.snap && to === id) snapshots += 1;
    });
    for (let round = 0; round < 4; round++) {
      cluster.heal();
      const before = snapshots;
      await cluster.until("the next snapshot", () => snapshots > before, 30_000);
      await cluster.wait(150);
      cluster.isolate(lagging);
      // A leader keeps its log for the receiver of a snapshot, so only the next leader sends another one.
      const leader = await cluster.leader();
      cluster.kill(leader);
      await cluster.wait(3_000);
      cluster.node(leader).boot();
      await cluster.wait(3_000);
      for (let i = 0; i < 12; i++) await cluster.mustPut(`r${round} ${i}`, String(i));
    }
    cluster.heal();
    await cluster.mustPut("after", "1");
    await cluster.converged();
  },
};

const snapshotCut: Scenario = {
  id: "D11",
  title: "a receiver keeps its old database when the transfer of a snapshot breaks off, and gets the snapshot again",
  members: 3,
  plan: { snapshotCount: 10, catchUpEntries: 1 },
  run: async (cluster) => {
    const [leader, lagging] = await cluster.ready();
    cluster.isolate(lagging);
    for (let i = 0; i < 60; i++) await cluster.mustPut(`k${i}`, "x".repeat(2_000));
    await cluster.wait(500);
    cluster.heal();
    const link = cluster.world.network.link(cluster.node(leader), cluster.node(lagging));
    link.bytesPerMs = 100;
    for (let i = 0; i < 3; i++) {
      await cluster.wait(700);
      link.reset();
    }
    cluster.node(lagging).disk.faults.stepsLeft = 5;
    cluster.node(lagging).disk.onStep = () => cluster.node(lagging).losePower("sectors");
    await cluster.until("the power cut", () => !cluster.node(lagging).isUp, 10_000);
    await cluster.wait(1_000);
    cluster.heal();
    await cluster.bootAndWait(lagging);
    await cluster.until("it to catch up", () => cluster.stored(lagging, "k59") !== undefined, 60_000);
    await cluster.mustPut("after", "1");
    await cluster.converged();
    const files = cluster
      .node(lagging)
      .disk.names.files()
      .map(({ path }) => path);
    cluster.expect(!files.some((path) => path.includes("/tmp")), "D11", `left behind: ${files.join(" ")}`);
  },
};

/** Copies the database of one member to another one, as the database of a snapshot at `index`. */
async function sendDatabase(from: Member, to: Member, index: number): Promise<void> {
  await from.storage.backend.commit();
  const copy = from.storage.backend.snapshot();
  const received = to.receiveDatabase(index);
  for (const chunk of copy.chunks(64 * 1024)) await received.write(chunk);
  copy.close();
  await received.commit();
}

const notMeant: Scenario = {
  id: "M35",
  title: "a member ignores a snapshot whose configuration does not contain it",
  members: 3,
  run: async (cluster) => {
    const [leader, receiver, other] = await cluster.ready();
    await cluster.mustPut("a", "1");
    await cluster.converged();
    const member = cluster.member(receiver);
    const facts = (): string => {
      const { term, commit, applied, lastIndex, config } = member.raftStatus();
      const { voters, learners } = config;
      return `term ${term}, commit ${commit} of ${lastIndex}, applied ${applied}, ${voters.join()} and ${learners.join()}`;
    };
    cluster.isolate(receiver);
    const before = facts();
    for (const learners of [[], [cluster.id(other)]]) {
      const voters = learners.length === 0 ? [cluster.id(leader), cluster.id(other)] : [cluster.id(leader)];
      const confState = { voters, learners, votersOutgoing: [], learnersNext: [], autoLeave: false };
      const metadata = { index: member.committed + 100, term: member.term, confState };
      const sent = cluster.attempt(sendDatabase(cluster.member(leader), member, metadata.index));
      await cluster.until("the database to arrive", () => sent.state !== "open");
      member.step({
        ...newMessage(MessageType.snap, member.id, cluster.id(leader), member.term),
        snapshot: { data: new Uint8Array(0), metadata },
      });
      await cluster.wait(50);
    }
    cluster.expect(facts() === before, "M35", `${before} has become ${facts()}`);
    cluster.expect(
      cluster.output.countLogged(receiver, "its configuration lacks this member") === 2,
      "M35",
      "it was not ignored for what it is",
    );
    cluster.heal();
    await cluster.mustPut("b", "2");
    await expectSameMembers(cluster);
  },
};

export const snapshotScenarios: readonly Scenario[] = [twoSnapshots, notMeant, snapshotCut];
