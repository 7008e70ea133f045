import { parseEndpoint } from "@quorate/client";
import { expect, test } from "vitest";
import { workingEndpoints } from "./following.ts";

const [m1, m2, m3, plain] = ["https://m1:1", "https://m2:1", "https://m3:1", "http://m4:1"].map((url) => ({
  endpoint: parseEndpoint(url),
}));

test.each([
  ["the given endpoints that answer", [m1, m2], [m2, m3], [m2]],
  ["the other voters, but none without TLS", [m1], [m2, m3, plain], [m2, m3]],
  ["the given endpoints if nobody answers", [m1], [], [m1]],
])("a command names %s", (_, given, own, named) => {
  const members = [...own.map((view) => ({ role: "voter", view })), { role: "learner", view: m1 }, { role: "voter" }];
  expect(workingEndpoints({ given, own, members })).toEqual(named.map(({ endpoint }) => endpoint.text));
});
