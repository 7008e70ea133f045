import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { errorTable, KvError, type KvErrorCode, refusalReasons } from "@quorate/api";
import { expect, test } from "vitest";
import { repositoryRoot } from "../support/index.ts";

/** Returns the production code of the packages that refuse requests. */
function serverSource(): string {
  const folders = ["state", "datadir", "member", "machine", "server", "daemon", "proxy"].map((name) =>
    join(repositoryRoot, "packages", name, "src"),
  );
  return folders
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: "utf8" })
        .filter((path) => path.endsWith(".ts") && !/\.test\.ts$|^testing/.test(path))
        .map((path) => readFileSync(join(folder, path), "utf8")),
    )
    .join("\n");
}

test("docs/reference/refusals.md has one entry for each reason that a server can return, and no other entry", () => {
  const source = serverSource();
  // The table also has the errors that only etcd returns. No client waits for the details of a cancelled call.
  const unused = (Object.keys(errorTable) as KvErrorCode[])
    .filter((code) => !source.includes(`"${code}"`) || code === "contextCanceled")
    .map((code) => new KvError(code).reason);
  const page = readFileSync(join(repositoryRoot, "docs/reference/refusals.md"), "utf8");
  const entries = [...page.matchAll(/^\| `([A-Z_]+)` \| \S/gm)].map(([, reason = ""]) => reason);
  expect(entries.sort()).toEqual(refusalReasons.filter((reason) => !unused.includes(reason)).sort());
});
