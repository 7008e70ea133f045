/** The screens for the quorum and for changes of members, in a real browser. */
import { describe, expect, test } from "vitest";
import { kinds, shared } from "../doctor/support.ts";
import { scopeOfTest } from "../library/support.ts";
import { bootstrapCluster, ServerCluster, type ServerMember } from "../support/index.ts";
import {
  apply,
  card,
  follow,
  goTo,
  hasBrowser,
  inspect,
  open,
  press,
  see,
  startCluster,
  startConsole,
} from "./support.ts";

const long = { timeout: 180_000 };

describe.runIf(hasBrowser).each(kinds)("%s", (program) => {
  // Each test leaves the same members healthy, apart from the last one.
  const started = shared((scope) => startCluster({ program }, scope));

  // A real joint configuration ends within milliseconds. So the page gets the real state, with one more voter.
  if (program === "quorate")
    test("the first screen draws both majorities of a joint configuration", long, async () => {
      const { cluster } = started();
      const page = await open((await startConsole(cluster)).url);
      await see(page, "A write needs 2 of m1, m2, m3");
      await page.route("**/api/state*", async (route) => {
        const state = await (await route.fetch()).json();
        const leaving = state.members.find(({ label }) => label === "m3");
        state.members.push({ ...leaving, id: "4", label: "m4", half: "incoming", isLeader: false });
        leaving.half = "outgoing";
        await route.fulfill({ json: state });
      });
      await see(page, "New voters: 2 of m1, m2, m4");
      await see(page, "Old voters: 2 of m1, m2, m3");
      await inspect(page, "joint");
      for (const name of ["m3", "m4"])
        await page.getByRole("button", { name: `What if ${name} fails?` }).press("Enter");
      await see(page, "Without m3, m4, the cluster would still write");
      await page.unrouteAll({ behavior: "wait" });
    });

  if (program === "quorate")
    test("the row of a member that lacks CPU says so, and why it gets no leadership", long, async () => {
      const { cluster } = started();
      const leader = await cluster.leader();
      const [slow, fast] = cluster.members.filter((member) => member !== leader);
      const page = await open((await startConsole(cluster)).url);
      await page.route("**/api/state*", async (route) => {
        const state = await (await route.fetch()).json();
        // On a busy machine, the other members may really lack CPU.
        for (const member of state.members) member.fault = member.label === slow.name ? "lacks CPU" : "";
        await route.fulfill({ json: state });
      });
      await see(page, "! slow");
      const offers = ({ name }) => page.getByRole("button", { name: `Make ${name} the leader` }).isEnabled();
      await see(card(page, "Members"), "lacks CPU, so it should not lead");
      expect([await offers(slow), await offers(fast)]).toEqual([false, true]);
      await inspect(page, "slow");
      await page.unrouteAll({ behavior: "wait" });
    });

  test(
    "the first screen follows a killed member, a lost quorum, their return, and the console's end",
    long,
    async () => {
      const { cluster, etcd } = started();
      await etcd.keyspace("").put("survives", "in each copy");
      const served = await startConsole(cluster, "--allow-changes");
      const page = await open(served.url);
      await see(page, "The cluster writes");
      await see(page, program === "quorate" ? "Can lose 1 member, 1 zone" : /^Can lose 1 member$/);
      await see(page, "Nothing needs action");
      await inspect(page, `${program}-healthy`);

      await page.getByRole("button", { name: "What if m1 fails?" }).press("Enter");
      await see(page, "Without m1, the cluster would still write");
      await page
        .locator("svg")
        .getByText(program === "quorate" ? /^zone b$/ : /^m2$/)
        .last()
        .click();
      await see(page, /Without m., m., the cluster would not write/);
      await press(page, "Bring all back");

      const leader = await cluster.leader();
      const [next, victim] = cluster.members.filter((member) => member !== leader) as [ServerMember, ServerMember];
      await press(page, `Make ${next.name} the leader`);
      expect(await apply(page)).toContain("move-leader");
      expect(await cluster.leader()).toBe(next);

      await victim.kill();
      await see(page, new RegExp(`^${victim.name} is (unreachable|dead)`));
      await see(page, "Can lose 0 members");
      await see(card(page, "Findings"), `${victim.name} does not answer`);
      const details = card(page, "Members").getByRole("row", { name: victim.clientUrl });
      await see(details, program === "quorate" ? /^Quorate \d+\.\d+\.\d+ as etcd 3\.\d+\.\d+$/ : /^etcd 3\.\d+\.\d+$/);
      await see(details, /^down since .*\d\d:\d\d:\d\d$/);
      await inspect(page, `${program}-killed`);
      await card(page, "Findings").locator("summary", { hasText: victim.name }).last().click();
      await see(page, "systemctl");
      await inspect(page, `${program}-finding`);

      await next.kill();
      await see(page, "No quorum: the cluster cannot write");
      await see(card(page, "Findings"), /quorum/);
      await inspect(page, `${program}-no-quorum`);
      await goTo(page, "Keys");
      await see(page, "The cluster has no quorum");
      await see(page, `This is the copy of ${leader.name} at revision`);
      // After a restart without a quorum, etcd serves nothing.
      if (program === "quorate") {
        await leader.kill();
        leader.start();
        await page.reload();
      }
      await follow(page, "survives");
      expect(await page.getByLabel("Value", { exact: true }).inputValue()).toBe("in each copy");
      await inspect(page, `${program}-survivor`);
      await goTo(page, "Quorum");

      for (const member of [victim, next]) member.start();
      await see(page, "Can lose 1 member");
      expect(await served.program.stop()).toMatchObject({ code: 0 });
      await see(page, "The connection to the console is lost");
      await inspect(page, `${program}-offline`);
    },
  );

  test("the page and its dialogs speak of zones only if a member has one", long, async () => {
    const page = await open((await startConsole(started().cluster)).url);
    const hasZones = program === "quorate";
    expect(/zone/.test(await card(page, "Quorum").getByRole("status").innerText())).toBe(hasZones);
    await goTo(page, "Change members");
    await press(page, "Remove");
    await page.getByLabel("Member that leaves").selectOption({ label: "m3 (healthy)" });
    await press(page, "Show the plan");
    await see(page, `survives less: 0 members${hasZones ? " or 0 zones" : ""}, instead of 1 member`);
    await inspect(page, `${program}-removal`);
    expect(/zone/.test(await page.getByRole("dialog").innerText())).toBe(hasZones);
  });

  test("a member is replaced from the page, after a cancelled try", long, async () => {
    const { cluster, etcd } = started();
    await etcd.keyspace("").put("a", "kept");
    const page = await open((await startConsole(cluster, "--allow-changes")).url);
    const name = `<img><script>alert("1")</script>'`;
    const newcomer = await cluster.join("m4");
    const plan = async (peerUrl: string): Promise<void> => {
      await page.getByLabel("Member that leaves").selectOption({ label: "m3 (healthy)" });
      await page.getByLabel("Name of the new member").fill(program === "quorate" ? name : "m4");
      await page.getByLabel("Its peer URL").fill(peerUrl);
      await press(page, "Show the plan");
    };
    await goTo(page, "Change members");
    await plan("10.0.0.4");
    await see(page, "This change is not possible");
    await press(page, "Close");

    await plan(` ${newcomer.peerUrl}/`);
    await see(page, "Replace a member");
    await inspect(page, `${program}-plan`);
    await apply(page);
    await press(page, "Cancel the change");
    expect(await apply(page)).toMatch(/member cancel$/);

    await plan(newcomer.peerUrl);
    await apply(page);
    await see(card(page, "Running change"), "quorate join");
    expect(/1 zone/.test(await card(page, "Running change").innerText())).toBe(program === "quorate");
    await inspect(page, `${program}-running`);
    if (program === "quorate") newcomer.startJoining(cluster.endpoints.slice(0, 2), `--name=${name}`, "--zone=c");
    else newcomer.start();
    await card(page, "Running change").waitFor({ state: "detached", timeout: 90_000 });
    if (program === "quorate") await see(card(page, "History"), "quorate console");
    await inspect(page, `${program}-replaced`);

    await goTo(page, "Quorum");
    await see(page, `Can lose 1 member${program === "quorate" ? ", 1 zone" : ""}`);
    await expect
      .poll(async () => (await card(page, "Members").getByRole("rowheader").allInnerTexts()).sort(), long)
      .toEqual(program === "quorate" ? [name, "m1", "m2"] : ["m1", "m2", "m4"]);
    expect(await page.locator("img").count()).toBe(0);
  });
});

test.runIf(hasBrowser)(
  "the first screen shows spares, the lag of standbys, and the next action of the policy",
  long,
  async () => {
    const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 5 });
    await bootstrapCluster(cluster, ({ name }) => [`--standby=${name === "m5"}`]);
    const page = await open((await startConsole(cluster)).url);
    await see(card(page, "Members").getByRole("row", { name: /^m4/ }), "spare");
    await see(card(page, "Members").getByRole("row", { name: /^m5.*standby/ }), /^\d+\.\d s$/);
    await cluster.members[2].kill();
    await see(card(page, "Policy"), /In [45]m\d+s, m4 takes the vote of m3/);
    await inspect(page, "policy");
  },
);
