import * as fc from "fast-check";
import { beforeAll, describe, expect, test } from "vitest";
import { Backend } from "./backend.ts";
import { checkDatabase } from "./check.ts";
import { isChecksumWrong, hasChecksum, checksumBytes, writeChecksum } from "./page-checksum.ts";
import { bytes, contentOf, newDisk, path, testOptions, withoutChecksums } from "./testing/harness.ts";
import { bboltCheck, haveBbolt } from "./testing/real.ts";

const pageSize = 1024;
const options = testOptions({ initialPageSize: pageSize, growBytes: 0 });

/** Creates a small database with branches, a page with overflow, and an inline bucket. */
async function sample(): Promise<Uint8Array> {
  const disk = await newDisk();
  const backend = await Backend.open(disk, path, options);
  const bucket = backend.batch.createBucket(bytes("rows"));
  for (let i = 0; i < 60; i++) backend.batch.put(bucket, bytes(`key${100 + i}`), new Uint8Array(60).fill(i));
  backend.batch.put(bucket, bytes("long"), new Uint8Array(3000).fill(7));
  const small = backend.batch.createBucket(bytes("small"));
  backend.batch.put(small, bytes("inline"), bytes("value"));
  await backend.commit();
  backend.batch.put(small, bytes("second"), bytes("commit"));
  await backend.close();
  return contentOf(disk);
}

/** Returns all rows, or undefined if the database does not open. Then the error must name the file and the position. */
async function rowsOf(image: Uint8Array): Promise<string | undefined> {
  const disk = await newDisk(image);
  let backend: Backend;
  try {
    backend = await Backend.open(disk, path, options);
  } catch (error) {
    expect(String(error)).toMatch(/\/data\/db: .*(page |meta|file)/);
    return undefined;
  }
  const rows: string[] = [];
  for (const name of ["rows", "small"]) {
    backend.batch.range(backend.bucket(bytes(name)), new Uint8Array(0), undefined, (key, value) => {
      rows.push(`${Buffer.from(key).toString()}=${Buffer.from(value).toString("hex")}`);
    });
  }
  await backend.close();
  return rows.join("\n");
}

let image: Uint8Array;

beforeAll(async () => {
  image = await sample();
});

describe("page checksums", () => {
  test("pages with checksums are valid for bbolt and for check", async () => {
    expect([...checkDatabase(await newDisk(image), path)]).toEqual([]);
    if (haveBbolt) expect(bboltCheck(image)).toContain("OK");
  });

  test("a flipped bit after the meta pages is detected, or changes no row", async () => {
    const whole = await rowsOf(image);
    let refused = 0;
    for (let bit = 2 * pageSize * 8; bit < image.length * 8; bit += 3) {
      const damaged = image.slice();
      damaged[bit >>> 3] = (damaged[bit >>> 3] as number) ^ (1 << (bit & 7));
      const rows = await rowsOf(damaged);
      if (rows === undefined) refused += 1;
      else expect(rows === whole, `bit ${bit & 7} of byte ${bit >>> 3}`).toBe(true);
    }
    expect(refused).toBeGreaterThan(1000);
  });

  test("pages without checksums are read, because bbolt writes them", async () => {
    expect(await rowsOf(withoutChecksums(image.slice(), pageSize))).toBe(await rowsOf(image));
  });
});

test("a page without its checksum is refused, unless bbolt wrote the file last", async () => {
  let refused = 0;
  for (let end = 3 * pageSize; end <= image.length; end += pageSize) {
    const damaged = image.slice();
    // Overwrite the last sector of the page with another one.
    damaged.set(image.subarray(2 * pageSize, 2 * pageSize + 512), end - 512);
    if ((await rowsOf(damaged)) === undefined) refused += 1;
  }
  expect(refused).toBeGreaterThan(5);
  const written = withoutChecksums(image.slice(), pageSize);
  expect(await rowsOf(written)).toBe(await rowsOf(image));
});

describe("the checksum function", () => {
  const withChecksum = (id: number, words: number, content: readonly number[]): Uint32Array => {
    const page = new Uint32Array(words);
    page[0] = id;
    page.set(content, 4);
    writeChecksum(page, 0, words * 4);
    return page;
  };

  test("the checksum detects any change of one word", async () => {
    const anyWord = fc.nat(0xffffffff);
    await fc.assert(
      fc.property(fc.array(anyWord, { maxLength: 200 }), fc.nat(253), anyWord, (content, at, word) => {
        const page = withChecksum(9, 256, content);
        expect([hasChecksum(page, 0, 1024), isChecksumWrong(page, 0, 1024)]).toEqual([true, false]);
        const before = page[at];
        page[at] = word;
        // The first word is the number of the page, and the mark depends on it. So a page with another number has no
        // mark.
        expect(hasChecksum(page, 0, 1024)).toBe(before === word || at !== 0);
        expect(isChecksumWrong(page, 0, 1024)).toBe(before !== word);
      }),
    );
  });

  test("a checksum that was copied from another page does not count as a checksum", () => {
    const copied = withChecksum(9, 256, [1, 2, 3]).subarray(-checksumBytes / 4);
    const full = new Uint32Array(256).fill(5);
    full[0] = 10;
    full.set(copied, 254);
    expect(hasChecksum(full, 0, 1024)).toBe(false);
  });
});
