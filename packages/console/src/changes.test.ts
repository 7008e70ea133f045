/** The changes of the console, with clients whose answers are given. */
import { foreignZonesNote } from "@quorate/api";
import { expect, test } from "vitest";
import { clusterActions } from "./cluster-changes.ts";
import { keyActions } from "./key-changes.ts";

const ctl = () => "quoratectl";

test.each([true, false])("a deletion of nothing is refused, with isPrefix %s", async (isPrefix) => {
  const header = { revision: 5 };
  const client = {
    range: async () => ({ count: 0, header }),
    txn: async () => ({ succeeded: true, header, responses: [{ responseDeleteRange: { deleted: 0 } }] }),
  };
  const action = keyActions.delete({ client, ctl }, { key: btoa("a/"), isPrefix });
  await expect(action.preview()).rejects.toThrow("There is nothing to delete");
  await expect(action.run("5")).rejects.toThrow("Nothing was deleted");
});

test("disarming fails if no alarm is active", async () => {
  const client = { alarm: async () => ({ alarms: [] }) };
  await expect(clusterActions.disarm({ client }).run("NOSPACE")).rejects.toThrow("Nothing was disarmed");
});

test.each([
  [false, "", false],
  [false, "a", true],
  [true, "", true],
])("if members have zones (%s), and the new one has %j, a plan speaks of zones: %s", async (hasZones, zone, shows) => {
  const stepOf = (spare) => ({ canLose: { members: spare, zones: spare } });
  const plan = { before: stepOf(1), after: stepOf(0), steps: [], missingGuarantees: ["other", foreignZonesNote] };
  const tools = { client: { membership: { plan: async () => plan } }, ctl, hasZones: () => hasZones };
  const preview = await clusterActions
    .members(tools, { add: { name: "m4", peerUrl: "http://m4:2380", zone } })
    .preview();
  expect(preview.hasZones).toBe(shows);
  expect(preview.effects.filter((text) => text.includes("zone"))).toHaveLength(shows ? 2 : 0);
  expect(preview.effects).toContain("other");
});
