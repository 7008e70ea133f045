import { describe, test } from "vitest";
import { scopeOfTest } from "../../library/support.ts";
import { scaled } from "../../support/index.ts";
import { etcds, haveAllEtcds, haveCtl } from "../etcd/support.ts";
import { scenarios } from "./scenarios.ts";

const directions = ["etcd first", "Quorate first"];

describe.skipIf(!haveCtl || !haveAllEtcds)("Quorate and etcd together", () => {
  const cells = scenarios.flatMap((scenario, at) =>
    scaled(["etcd-3.6"], etcds).flatMap((etcd) =>
      scaled([directions[at % 2]], directions)
        .filter((direction) => scenario.isPossible?.(etcd, direction) ?? true)
        .map((direction) => [scenario.name, etcd, direction, scenario]),
    ),
  );

  test.each(cells)("%s: %s, %s", (_name, etcd, direction, scenario) => scenario.run(scopeOfTest(), etcd, direction));
});
