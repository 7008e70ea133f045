// The configuration of `npm test`. Loading the packages again for each file costs about as much as the tests. So the
// test files of the core share their modules. The core has no real timers that one file could leave to the next.
import { defineConfig } from "vitest/config";
import base from "./vitest.config.ts";

const core = "packages/{base,api,raft,mvcc,state,wal,backend,watch,member}/src/**/*.test.ts";

export default defineConfig({
  test: {
    projects: [
      { ...base, test: { ...base.test, name: "core", include: [core], isolate: false } },
      { ...base, test: { ...base.test, name: "other", exclude: [...(base.test?.exclude ?? []), core] } },
    ],
  },
});
