import { expect, test } from "vitest";
import { MachineSet } from "../../testing/site.ts";

test("a re-elected leader does not count the silence of a voter from its earlier term", async () => {
  const site = await MachineSet.of("a1 b1 c1", "voters=3 replace-after=10s", "a2");
  const electWithoutC1 = async (name) => {
    site.kill("c1");
    await site.clock.advance(3000);
    await site.settle(site.lead.leadership.transferTo(site.node(name).running.id));
  };
  await electWithoutC1("b1");
  await site.boot("c1");
  await site.clock.advance(10_000);
  await electWithoutC1("a1");
  await site.clock.advance(5000);
  expect(site.voters).toBe("a1 b1 c1");
  await site.clock.advance(7000);
  expect(site.voters).toBe("a1 a2 b1");
});
