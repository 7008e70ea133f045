/** Watches through `quorate grpc-proxy` while users and tokens change. */
import { afterEach, describe, expect, test } from "vitest";
import { addUsers, app, cheapHashes, clientAs, root } from "../../e2e/support/users.ts";
import { Scope, ServerCluster, serverCommand, startFront, waitFor } from "../../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

const key = Buffer.from("app/k");

describe.each(["quorate", "etcd-3.7"].filter(serverCommand))("a proxy in front of %s", (program) => {
  async function start() {
    // After a snapshot, a restart does not replay the logins.
    const flags = [cheapHashes, "--snapshot-count=1"];
    const { members, endpoints } = await ServerCluster.start(scope, { program, members: 1, flags });
    const { address } = await startFront(scope, { program: "grpc-proxy", endpoints });
    const direct = (user) => clientAs(scope, endpoints, user);
    await direct().put({ key });
    return { member: members[0], direct, proxied: (user) => clientAs(scope, [address], user) };
  }

  /** Returns a watch that has delivered the first write. */
  async function watching(client) {
    const watch = client.watch({ key, startRevision: 2 });
    await watch.next();
    return watch;
  }

  test("lets no new watcher without a user join a watch from before authentication", async () => {
    const { direct, proxied } = await start();
    const [old, admin] = [await watching(proxied()), direct()];
    await admin.put({ key });
    await old.next();
    await addUsers(admin);
    await expect(proxied().watch({ key }).next()).rejects.toMatchObject({ code: "userEmpty" });
  });

  test("lets no new watcher of a deleted user join that user's watch", async () => {
    const { direct, proxied } = await start();
    await addUsers(direct());
    const [client, admin] = [proxied(app), direct(root)];
    const old = await watching(client);
    await admin.put({ key });
    await old.next();
    await admin.auth.userDelete(app.name);
    await expect(client.watch({ key }).next()).rejects.toMatchObject({ code: "authFailed" });
  });

  test("lets a watch continue after a restart has ended its token", async () => {
    const { member, direct, proxied } = await start();
    await addUsers(direct());
    const watch = await watching(proxied(app));
    const admin = direct(root);
    for (const round of ["first", "second"]) {
      await admin.auth.roleAdd(round);
      await member.stop();
      member.start();
      await waitFor("a read after the restart", () => admin.range({ key }));
      const { header } = await admin.put({ key });
      expect((await watch.next()).value.events.map(({ kv }) => kv.modRevision)).toEqual([header.revision]);
    }
  });
});
