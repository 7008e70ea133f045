import { expect, test } from "vitest";
import { authorOf } from "./author.ts";

test("each user on the shared connection of a proxy is the author of their own request", () => {
  const proxy = { address: "10.0.0.5", commonName: "proxy" };
  const users = ["alice", "bob", "bob", "", "alice"];
  expect(users.map((username) => authorOf(proxy, { username }))).toMatchObject(
    users.map((user) => ({ user, certificate: "proxy", address: "10.0.0.5" })),
  );
});
