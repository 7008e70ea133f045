/** Checks with real processes what the simulator assumes in `MistypedUrls`. */
import { expect, test } from "vitest";
import { clientAs, ctlAs } from "../e2e/support/users.ts";
import { scopeOfTest } from "../library/support.ts";
import { freePort, ServerCluster, waitFor } from "../support/index.ts";

test.each([
  { members: 2, edits: "--promote=m2", voters: 2 },
  { members: 2, edits: "--promote=m2 --remove=m1", voters: 1 },
  { members: 3, edits: "--demote=m3", voters: 2 },
])(
  "a cluster whose leader m1 has a wrong URL takes writes after $edits and a restart",
  { timeout: 180_000 },
  async ({ members, edits, voters }) => {
    const scope = scopeOfTest();
    const cluster = await ServerCluster.start(scope, { program: "quorate", members });
    const [m1, m2] = cluster.members;
    // A change is refused until the members have connected.
    const ctl = (line, at = m1) =>
      waitFor(line, async () => {
        const { code, stdout, stderr } = await ctlAs(undefined, at, ...line.split(" "));
        expect(code, stdout + stderr).toBe(0);
        return true;
      });
    const apply = (flags) => ctl(`member apply ${flags} --allow-lower-tolerance --yes`);
    const id = (await clientAs(scope, [m1.clientUrl]).status()).header.memberId.toString(16);

    await ctl(`move-leader ${id}`, await cluster.leader());
    if (members === 2) await apply("--demote=m2");
    await ctl(`member update ${id} --peer-urls=http://127.0.0.1:${await freePort()}`);
    await apply(edits);

    // This ends the connections from before the update.
    await Promise.all(cluster.running().map((member) => member.kill()));
    const left = voters === 2 ? [m1, m2] : [m2];
    for (const member of left) member.start();
    for (const member of left) await member.ready();
    for (const member of left) await ctl("put k v", member);
    expect(await clientAs(scope, [m2.clientUrl]).clusterStatus()).toMatchObject({ voters });
  },
);
