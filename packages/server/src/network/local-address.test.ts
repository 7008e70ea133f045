import { expect, test } from "vitest";
import { config } from "@quorate/config/testing";
import { localAddress } from "./local-address.ts";

const chosen = (urls: string, ...flags: string[]): string | undefined =>
  localAddress(config([`--initial-advertise-peer-urls=${urls}`, ...flags]));

test("SetMemberLocalAddr uses the first advertised address that other hosts can reach", () => {
  const on = "--feature-gates=SetMemberLocalAddr=true";
  expect(chosen("http://127.0.0.1:1,http://a.test:1,http://192.0.2.7:1", on)).toBe("192.0.2.7");
  expect(chosen("http://[2001:db8::7]:1", on)).toBe("2001:db8::7");
  expect(chosen("http://127.0.0.9:1,http://[::1]:1,http://0.0.0.0:1", on)).toBeUndefined();
  expect(chosen("http://192.0.2.7:1")).toBeUndefined();
});
