import { newTxnRequest } from "@quorate/api";
import { expect, test } from "vitest";
import { contextFor } from "../testing/context.ts";
import { Leasing } from "./leasing.ts";

test("a proxy with leasing refuses a transaction that deletes very many ranges, and does not send it", async () => {
  const leasing = new Leasing(contextFor({}), "leasing/");
  const range = { key: Buffer.from("a"), rangeEnd: Buffer.from("b") };
  const send = (): Promise<never> => Promise.reject(new Error("the transaction was sent"));
  const write = (count: number): Promise<unknown> =>
    leasing.write(
      newTxnRequest(),
      Array.from({ length: count }, () => range),
      send,
    );
  await expect(write(100)).rejects.toThrow("the transaction was sent");
  await expect(write(101)).rejects.toThrow("too many operations");
});
