/** auth export and auth import as processes, next to Quorate and real etcd. It also follows the manual. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { etcdVersions, repositoryRoot, Scope, ServerCluster, serverCommand } from "../support/index.ts";
import { ctlShell } from "./support/ctl-shell.ts";

const scope = new Scope();
afterAll(() => scope.close());

const page = readFileSync(join(repositoryRoot, "docs/reference/commands.md"), "utf8");
const guide = page.split("## Users and roles as a file")[1];
const block = (kind: string): string => new RegExp(`\`\`\`${kind}\n(.*?)\`\`\``, "s").exec(guide)[1];

for (const program of ["quorate", ...etcdVersions])
  test.skipIf(serverCommand(program) === undefined)(
    `a file gives ${program} its users and roles, keeps their passwords, and never locks out root`,
    { timeout: 120_000 },
    async () => {
      const [endpoint] = (await ServerCluster.start(scope, { program, members: 1 })).endpoints;
      const { sh, write } = ctlShell(scope, { ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_COMMAND_TIMEOUT: "20s" });
      const asRoot = (script: string, code = 0, input = "") => sh(`export ETCDCTL_USER=root:r\n${script}`, code, input);
      await sh("cat > guide.yaml", 0, block("yaml"));
      expect((await sh("quoratectl auth import guide.yaml --yes", 1)).stderr).toMatch(/Run `quoratectl user add root`/);
      await sh("quoratectl user add root:r; quoratectl auth enable");
      await asRoot("quoratectl auth import guide.yaml --check", 1);
      await asRoot("quoratectl auth import guide.yaml --dry-run");
      await asRoot("quoratectl auth import guide.yaml", 1, "n\n");
      expect((await asRoot("quoratectl user list")).stdout).toBe("root\n");

      const [save, load] = block("sh").trim().split("\n");
      await asRoot(`${save}; cp guide.yaml access.yaml; ${load}`, 0, "y\n");
      await asRoot(
        `${save}; diff guide.yaml access.yaml; quoratectl auth export | quoratectl auth import - --check --prune`,
      );
      const login = await fetch(`${endpoint}/v3/auth/authenticate`, { method: "POST", body: '{"name":"vault"}' });
      expect(await login.text()).toMatch(/authentication failed/);
      await asRoot("quoratectl user passwd vault --interactive=false", 0, "v\n");
      await sh("quoratectl --user vault:v put /vault/a 1");

      // A key next to the prefix makes etcd ignore a later grant for that prefix.
      const key = { permission: "read", key: "/vault/" };
      for (const [permission, code] of [
        ["readwrite", 0],
        ["read", 1],
      ] as const) {
        await asRoot("quoratectl role revoke-permission vault /vault/ --prefix");
        write("next.json", { roles: { vault: [key, { permission: "readwrite", prefix: "/vault/" }] } });
        await asRoot("quoratectl auth import next.json --yes");
        write("next.json", { roles: { vault: [key, { permission, prefix: "/vault/" }] }, users: { vault: ["vault"] } });
        await asRoot("quoratectl auth import next.json --yes");
        await sh("quoratectl --user vault:v put /vault/a 2", code);
      }
      const { stdout } = await asRoot("quoratectl auth import next.json --yes --prune -w json");
      expect(JSON.parse(stdout)).toMatchObject({
        isApplied: true,
        changes: [
          { change: "delete-user", user: "traefik" },
          { change: "delete-role", role: "traefik" },
        ],
      });
      expect((await asRoot("quoratectl user list")).stdout).toBe("root\nvault\n");
      expect((await sh("quoratectl --user vault:v auth export", 1)).stdout).toBe("");
    },
  );
