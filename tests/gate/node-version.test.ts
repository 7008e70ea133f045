import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { nodeOfVersion } from "../../scripts/gate/node-version.ts";
import { Scope } from "../support/index.ts";

test.skipIf(process.platform === "win32")("a download of Node fails if npm runs another version in its place", () => {
  const scope = new Scope();
  onTestFinished(() => scope.close());
  const dir = scope.dir();
  writeFileSync(join(dir, "npm"), `#!/bin/sh\necho ${dir}/node`, { mode: 0o755 });
  writeFileSync(join(dir, "node"), "#!/bin/sh\necho v18.1.0", { mode: 0o755 });
  expect(nodeOfVersion(18, { PATH: dir })).toBe(join(dir, "node"));
  expect(() => nodeOfVersion(1, { PATH: dir })).toThrow("npm has run Node v18.1.0");
});
