import { afterEach, describe, expect, test } from "vitest";
import {
  ctlOk,
  freePort,
  realBinary,
  Scope,
  ServerCluster,
  type ServerMember,
  statuses,
  waitFor,
} from "../support/index.ts";
import { accepted, follow, logged, quoratectl, refused } from "./support/advice.ts";
import { idOf, listedBy, startAsPrinted } from "./support/members.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const nowhere = async (): Promise<string> => `--peer-urls=http://127.0.0.1:${await freePort()}`;

async function rolesAt(member: ServerMember): Promise<string[]> {
  const { members } = JSON.parse(await accepted(member, "member status -w json")) as { members: { role: string }[] };
  return members.map(({ role }) => role).sort();
}

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("additions and their refusals", () => {
  test("a single member keeps writing after an addition with a wrong URL, and grows to three without a pause", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1, flags: ["--enable-v2"] });
    const [first] = cluster.members as [ServerMember];
    const at = { endpoints: [first.clientUrl] };
    await refused(first, "member remove m1", /only voter.*add and start another member first/);
    const typo = await nowhere();
    expect(await ctlOk(["member", "add", "m2", typo], at)).not.toContain("learner");
    await ctlOk(["put", "k", "v"], at);
    expect((await listedBy(first)).map(({ isLearner }) => isLearner)).toEqual([false, false]);
    expect(await (await fetch(`${first.clientUrl}/v2/members`)).text()).toContain(typo.split("=")[1]);
    expect(await rolesAt(first)).toEqual(["pending-voter", "voter"]);
    await first.kill();
    first.start();
    await first.ready();
    await ctlOk(["put", "k", "after a restart"], at);

    const again = await refused(first, `member add m2 ${typo}`, /was added, but has not started/);
    await follow(again, "remove");
    await accepted(first, `member add m2 ${typo}`);
    const second = await cluster.join();
    const add = `member add m2 --peer-urls=${second.peerUrl}`;
    await follow(await refused(first, add, /not enough started members[^]*cluster would stop[^]*holds one/), "remove");
    await accepted(first, add);
    await refused(first, `member promote ${await idOf(first, second)}`, /has not started.*gets its vote by itself/);
    second.start();
    await second.ready();
    expect((await statuses({ endpoints: [second.clientUrl] }))[0]?.isLearner).toBe(false);
    await ctlOk(["put", "k", "at the new member"], { endpoints: [second.clientUrl] });

    const third = await cluster.join();
    await accepted(second, `member add m3 --peer-urls=${third.peerUrl}`);
    third.start();
    await third.ready();
    expect(await rolesAt(third)).toEqual(["voter", "voter", "voter"]);
  });

  test("the advice of each refusal about learners lets the retry pass", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
    const [first] = cluster.members as [ServerMember];
    const learner = await cluster.join();
    const add = `member add m2 --learner --peer-urls=${learner.peerUrl}`;
    await accepted(first, `member add typo --learner ${await nowhere()}`);
    await follow(await refused(first, add, /too many learner members[^]*does not run at/), "remove");
    const printed = await accepted(first, add);
    const id = await idOf(first, learner);
    const notRunning = await refused(first, `member promote ${id}`, /has not started. Start it with the peer URL/);
    startAsPrinted(learner, printed);
    await learner.process.waitForOutput(/ready to serve client requests/);
    const other = `member add m3 --learner ${await nowhere()}`;
    const full = await refused(first, other, /too many learner members[^]*\(m2\) holds one/);
    const last = await refused(first, "member remove m1", /only voter/);
    const promotion = /`[^`]*member promote[^`]*`/;
    expect([full, last].map((text) => promotion.exec(text)?.[0])).toEqual(
      Array(2).fill(promotion.exec(notRunning)?.[0]),
    );
    await follow(notRunning, "promote");
    await learner.ready();
    await follow(await refused(learner, "member promote m2", /is a voter already/), "status");
    await follow(await refused(learner, "member promote 1234", /not in this cluster. The members are/), "list");

    const { code, stderr } = await quoratectl(first, other);
    if (code !== 0) {
      const seconds = Number(/Just connected: \w+ \(m2\). Try again in (\d) s/.exec(stderr)?.[1]);
      await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
      await accepted(first, other);
    }
    await accepted(learner, "member remove m1");
  });

  test("the advice of each refusal about missing voters lets the retry pass, at the leader and at a follower", async () => {
    const flags = ["--member-add-policy=immediate"];
    const cluster = await ServerCluster.start(scope, { program: "quorate", members: 2, flags });
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader) as ServerMember;
    const typo = await nowhere();
    await waitFor("the addition", async () => (await quoratectl(leader, `member add typo ${typo}`)).code === 0, {
      intervalMs: 1000,
    });
    expect(await logged(leader, "added a voter that does not run yet")).toMatchObject({
      effect: "until it runs, the cluster can lose 0 more members",
    });
    const third = await cluster.join();
    const add = `member add m3 --peer-urls=${third.peerUrl}`;
    await refused(
      leader,
      `member remove ${follower.name}`,
      /not enough started members[^]*Not started:.*member remove/,
    );
    await follow(await refused(follower, add, /not enough started members[^]*Not started:/), "remove");
    await accepted(follower, add);
    third.start();
    await third.ready();
    await third.kill();

    const readd = await waitFor("the loss to be noticed", async () => {
      const { stderr } = await quoratectl(follower, `member remove ${leader.name}`);
      return stderr.includes("Not reachable") && stderr;
    });
    expect(readd).toContain("etcdserver: unhealthy cluster");
    await follow(await refused(leader, add, /unhealthy cluster[^]*Not reachable: \w+ \(m3\)/), "remove");
    await refused(follower, `member remove ${/member remove (\w+)/.exec(readd)?.[1]}`, /was removed already/);
    await accepted(leader, add);
  });
});
