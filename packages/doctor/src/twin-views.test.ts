import { expect, test } from "vitest";
import { Metrics } from "./metrics.ts";
import { withoutTwins } from "./twin-views.ts";

/** A view is the ID of its member, the start of its process, and its cluster. */
const viewOf = ([id, start, clusterId = 7n]) => ({
  id,
  clusterId,
  metrics: start === undefined ? undefined : new Metrics(`process_start_time_seconds ${start}\n`),
});

test.each([
  ["the same process", [1n, 10], [1n, 2n]],
  ["another process with the same IDs", [1n, 11], [undefined, undefined]],
  ["a process without metrics", [1n], [1n, 2n]],
  ["a member of another cluster", [1n, 11, 8n], [1n, 2n]],
  ["another member", [3n, 11], [3n, 2n]],
])("doctor judges the learnt addresses if the URL of the called member leads to %s", (_, advertised, ids) => {
  const views = withoutTwins([viewOf([1n, 10])], [advertised, [2n, 12]].map(viewOf));
  expect(views.map(({ id }) => id)).toEqual(ids);
});
