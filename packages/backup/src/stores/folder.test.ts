import { expect, test } from "vitest";
import { FolderStore } from "./folder.ts";

test("a file in the place of a backup's folder is named as a file", async () => {
  await expect(new FolderStore(import.meta.filename).pages("").next()).rejects.toMatchObject({
    failure: "refused",
    message: expect.stringContaining("is a file, and not the folder of a continuous backup"),
  });
});
