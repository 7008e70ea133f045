/** A search for deletions that reads many puts first, for which a member sends nothing. */
import { Client } from "@quorate/client";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { etcdVersions, ServerCluster, serverCommand } from "../support/index.ts";
import { Operator, put } from "./support.ts";

// etcd needs a second for each 10,000 of them.
const puts = 30_000;

for (const program of ["quorate", ...etcdVersions])
  test.skipIf(serverCommand(program) === undefined)(
    `undo finds a deletion at ${program} after a silence that is longer than its timeout`,
    { timeout: 180_000 },
    async () => {
      const scope = scopeOfTest();
      const { endpoints } = await ServerCluster.start(scope, { program, members: 1 });
      const client = new Client({ endpoints });
      scope.defer(() => client.close());
      for (let done = 0; done < puts; done += 200)
        await Promise.all(Array.from({ length: 200 }, (_, at) => put(client, `app/${at}`)));
      const operator = new Operator(scope, endpoints, undefined, { ETCDCTL_COMMAND_TIMEOUT: "2s" });
      await operator.ctl("del app/ --prefix");
      const said = await operator.ctl("undo --prefix app/", 128);
      expect(said).toContain(`--revisions ${puts + 2}`);
      expect(said).not.toContain("may be incomplete");
    },
  );
