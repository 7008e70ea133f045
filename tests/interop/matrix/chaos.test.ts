import { test } from "vitest";
import { scopeOfTest } from "../../library/support.ts";
import { seeds } from "../../support/index.ts";
import { haveAllEtcds, haveCtl } from "../etcd/support.ts";
import { runChaos } from "./chaos.ts";

test.skipIf(!haveCtl || !haveAllEtcds).each(seeds(1, 40))(
  "a mixed cluster keeps each write and stays equal under the faults of seed %i",
  (seed) => runChaos(scopeOfTest(), seed),
);
