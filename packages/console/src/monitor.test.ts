import { afterEach, expect, test, vi } from "vitest";
import { Monitor } from "./monitor.ts";

afterEach(() => vi.restoreAllMocks());

test.each([
  [2 ** 20, 5000],
  [2 ** 30, undefined],
])("with %i bytes in use, an open console compares the data with the timeout %s", async (dbSizeInUse, timeoutMs) => {
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  const observation = {
    own: [{ status: { dbSizeInUse, errors: [] } }],
    members: [],
    status: { alarms: [] },
    atMs: 0,
    wallMs: 0,
  };
  const next = vi.fn(async () => ({ observation, report: { findings: [] }, suspected: [], isSettled: true }));
  const monitor = new Monitor({ next }, 5000);
  await monitor.health();
  now.mockReturnValue(60_000);
  await monitor.health();
  expect(next.mock.calls).toEqual([[undefined], [timeoutMs]]);
});
