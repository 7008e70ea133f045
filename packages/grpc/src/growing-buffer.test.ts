import { expect, test, vi } from "vitest";
import { GrowingBuffer } from "./growing-buffer.ts";

test("a growing buffer begins small, because thousands of calls can begin a message and never continue it", () => {
  const allocate = vi.spyOn(Buffer, "allocUnsafeSlow");
  const buffer = new GrowingBuffer();
  const piece = Buffer.alloc(1000, 7);
  buffer.append(piece, 0, 1, 2_000_000);
  expect(allocate.mock.calls).toEqual([[1024]]);
  for (let i = 0; i < 1999; i++) buffer.append(piece, 0, 1000, 2_000_000);
  const sizes = allocate.mock.calls.map(([size]) => size);
  allocate.mockRestore();
  // It grows in large steps, and never above the maximum.
  expect([sizes.length, sizes.at(-1)]).toEqual([9, 2_000_000]);
  expect(buffer.take().equals(Buffer.alloc(1_999_001, 7))).toBe(true);
  expect(buffer.length).toBe(0);
});

test("a growing buffer does not copy megabytes again while a message of 40 MB arrives", () => {
  const allocate = vi.spyOn(Buffer, "allocUnsafeSlow");
  const buffer = new GrowingBuffer();
  const piece = Buffer.alloc(16_000);
  while (buffer.length < 40_000_000) buffer.append(piece, 0, piece.length, 40_000_000);
  const sizes = allocate.mock.calls.map(([size]) => size);
  allocate.mockRestore();
  expect(sizes.filter((size) => size > 2 ** 21)).toEqual([40_000_000]);
});

test.each([
  [8 * 2 ** 20, 8 * 2 ** 20],
  [20_000_000, 32 * 2 ** 20],
])("a message of %i bytes gets a block of %i, of which only the message counts", (length, blockBytes) => {
  const buffer = new GrowingBuffer();
  buffer.append(Buffer.alloc(length), 0, length, length);
  expect(buffer.heldBytes).toBe(length);
  const message = buffer.take();
  expect([message.length, message.buffer.byteLength]).toEqual([length, blockBytes]);
});
