import { encodeKeyValue, newKeyValue } from "@quorate/api";
import { expect, test } from "vitest";
import { keyPage } from "./keys.ts";

test.each([
  [["z/1", "z/2"], undefined],
  [["z/1", "zz"], btoa("zz")],
])("a full page that ends with a folder has a next one only if more children follow: %j", async (last, next) => {
  const keys = [...Array.from({ length: 99 }, (_, at) => `${100 + at}`), ...last].map((name) => Buffer.from(name));
  const read = async ({ key: from, limit }) => {
    const left = keys.filter((key) => key.compare(from) >= 0);
    return {
      kvs: left.slice(0, limit).map((key) => encodeKeyValue({ ...newKeyValue(), key })),
      more: left.length > limit,
    };
  };
  const page = await keyPage(read, Buffer.alloc(0), undefined, "");
  expect([page.children.length, page.next]).toEqual([100, next]);
});
