import { expect, test } from "vitest";
import { UrlFailover } from "./url-failover.ts";

test("a peer changes to its next URL only once when several connections to the same URL fail", () => {
  const urls = new UrlFailover(["a", "b"]);
  urls.onFailed("a");
  urls.onFailed("a");
  expect(urls.current).toBe("b");
  urls.onFailed("b");
  expect(urls.current).toBe("a");
  urls.onAdvertised(["c"]);
  expect(urls.current).toBe("c");
  expect(new UrlFailover([]).current).toBeUndefined();
});

// A text is a URL that fails. A list is the result of a member update.
test.each([
  [["b"], "a"],
  [["a", "b", "a"], "c"],
  [["a", "b", "c", "c"], "a"],
  [["a", ["a", "b", "c"]], "b"],
  [["a", ["c", "b"]], "c"],
  [[["d", "e"], "a"], "d"],
  [[[], "a"], undefined],
])("after the events %j, a peer with the URLs a, b and c is dialled at %s", (events, expected) => {
  const urls = new UrlFailover(["a", "b", "c"]);
  for (const event of events) {
    if (typeof event === "string") urls.onFailed(event);
    else urls.onAdvertised(event);
  }
  expect(urls.current).toBe(expected);
});
