/** Compares random requests of several users with etcd, over gRPC and JSON. */
import { AuthMethods } from "@quorate/api";
import { afterEach, expect, test } from "vitest";
import { realBinary, Scope, seeds } from "../../support/index.ts";
import { completeGrant, enableAuth, isIgnoredPassword, randomAuthRequest, Tokens } from "./auth-requests.ts";
import { Dice } from "./generate.ts";
import { overGrpc, overJson } from "./json-calls.ts";
import { Pair } from "./pair.ts";

const scope = new Scope();
afterEach(() => scope.close());

const runs = seeds(1, 10).map((seed) => ({ seed, oracle: seed % 2 === 0 ? "etcd-3.6" : "etcd-3.7" }));

test.each(runs.filter(({ oracle }) => realBinary(oracle) !== undefined))(
  "users, roles and permissions have the same effects as in $oracle (seed $seed)",
  async ({ seed, oracle }) => {
    // The versions 3.6 and 3.7 judge some empty ranges differently.
    const pair = await Pair.start(scope, {
      oracle,
      inheritsVersion: true,
      flags: ["--bcrypt-cost=4", "--unsafe-no-fsync"],
    });
    await Promise.all(pair.sides.map(enableAuth));
    const dice = new Dice(seed);
    const tokens = [new Tokens(), new Tokens()];
    const seen = new Set<string>();
    for (let count = 0; count < 1200; count++) {
      const request = randomAuthRequest(dice);
      if (await isIgnoredPassword(pair.sides[0], request)) continue;
      const send = dice.chance(50) ? overGrpc : overJson;
      const [theirs, ours] = await Promise.all(
        pair.sides.map(async (side, at) => {
          const own = tokens[at] as Tokens;
          const token = await own.of(side, request.user);
          if (token.includes(" ")) return { message: token };
          const reply = await send(side, request.path, request.body, token);
          if (reply.code === 16) own.forget(request.user);
          if (at === 0 && reply.code === 0 && request.path === AuthMethods.roleGrantPermission)
            await completeGrant(side, request, await own.of(side, "root"));
          const status = await overJson(side, AuthMethods.authStatus, {}, await own.of(side, "root"));
          return { ...reply, authRevision: status.body?.["authRevision"] };
        }),
      );
      expect(ours, `request ${count}: ${JSON.stringify(request)}`).toEqual(theirs);
      seen.add(`${request.user === "root" ? "root" : "user"}: ${ours?.message}`);
    }
    expect([...seen]).toEqual(
      expect.arrayContaining(["user: ", "user: etcdserver: permission denied", "user: etcdserver: invalid auth token"]),
    );
    await pair.stop();
  },
  120_000,
);
