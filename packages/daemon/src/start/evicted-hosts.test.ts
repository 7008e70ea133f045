import { expect, test } from "vitest";
import { evictedHosts } from "./evicted-hosts.ts";

test.each([
  ["10.0.0.1", "https://10.0.0.1:2480", true],
  ["10.0.0.1", "https://10.0.0.11:2380", false],
  ["10.0.0.1:2380", "https://10.0.0.1:2480", false],
  ["HTTPS://10.0.0.1:2380/", "https://10.0.0.1:2380", true],
  ["LocalHost", "http://localhost:2380", true],
  ["localhost", "http://127.0.0.1:2380", true],
  ["fd00::1", "https://[fd00::1]:2380", true],
  ["[fd00::1]:2380", "https://[fd00::1]:2380", true],
  ["fd00::1", "https://[fd00::2]:2380", false],
])("--without %s names the seed peer %s: %s", async (text, url, expected) => {
  expect((await evictedHosts([text]))[0].has(url)).toBe(expected);
});
