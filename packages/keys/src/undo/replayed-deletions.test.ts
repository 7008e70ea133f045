import { expect, test } from "vitest";
import { burstsOf } from "./bursts.ts";
import { deletionsIn } from "./replayed-deletions.ts";

test("a long search drops the deletions of a queue, and keeps an early mistake and a namespace", async () => {
  const versions = [];
  const write = (type, keys, value = "") => {
    const modRevision = (versions.at(-1)?.kv.modRevision ?? 1) + 1;
    const kv = { value: Buffer.from(value), modRevision, createRevision: modRevision };
    for (const key of keys) versions.push({ type, kv: { ...kv, key: Buffer.from(key) } });
  };
  write("put", ["a", "b", "c", "/k/namespaces/shop", "/k/pods/shop/web"]);
  write("delete", ["a", "b", "c"]);
  write("put", ["/k/namespaces/shop"], '{"metadata":{"deletionTimestamp":"now"}}');
  for (const key of ["/k/pods/shop/web", "/k/namespaces/shop"]) write("delete", [key]);
  for (let at = 0; at < 3000; at++) for (const type of ["put", "delete"]) write(type, [`jobs/${at}`]);
  const past = { replay: async (_, visit) => versions.forEach((one) => visit(one)) };
  const deletions = await deletionsIn(past, { first: 2 }, 5, 100);
  expect(deletions.length).toBeLessThan(150);
  const [namespace, request] = burstsOf(deletions, 5, () => "");
  expect([namespace.namespace.name, namespace.deletions.length]).toEqual(["shop", 2]);
  expect(request.deletions.map(({ key }) => key)).toEqual(["a", "b", "c"]);
});
