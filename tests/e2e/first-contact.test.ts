/** Programs with their default addresses, on a machine whose ports are all free. */
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, realBinary, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, localhostLines, OwnNetwork } from "../support/own-network.ts";

const [quorate, quoratectl] = ["quorate", "quoratectl"].map(ownBinary);
const etcdctl = realBinary("etcdctl-3.7");

describe.runIf(canHaveOwnNetwork && etcdctl !== undefined).each(Object.keys(localhostLines))(
  "if localhost has %s",
  (localhost) => {
    async function startMember(...flags) {
      const machine = await new OwnNetwork(scopeOfTest(), localhost).add("box");
      await machine.spawn(quorate, ...flags).waitForOutput(/serving client traffic/);
      const said = async (...command) => {
        const { code, stdout, stderr } = await machine.run(...command);
        expect(code, `${command.join(" ")}\n${stderr}`).toBe(0);
        return stdout;
      };
      const answers = (url) =>
        waitFor(`an answer at ${url}`, async () => (await machine.run("curl", "-fsS", url)).code === 0);
      return { machine, said, answers };
    }

    test("quorate without flags serves quoratectl and etcdctl without flags, and so do the proxies at localhost", async () => {
      const { machine, said, answers } = await startMember();
      expect(await said(quoratectl, "put", "a", "b")).toBe("OK\n");
      expect(await said(etcdctl, "get", "a")).toBe("a\nb\n");
      await answers("http://127.0.0.1:2380/version");
      machine.spawn(quorate, "gateway", "start", "--listen-addr=localhost:3001");
      machine.spawn(quorate, "grpc-proxy", "start", "--listen-addr=localhost:3002");
      machine.spawn(quoratectl, "backup", "run", "backup", "--metrics-addr=localhost:3003");
      for (const port of [3001, 3002, 3003]) await answers(`http://127.0.0.1:${port}/metrics`);
      for (const port of [3001, 3002])
        expect(await said(quoratectl, `--endpoints=127.0.0.1:${port}`, "get", "a")).toBe("a\nb\n");
    });

    test("a member listens at localhost next to the loopback addresses", async () => {
      const { said, answers } = await startMember(
        "--listen-client-urls=http://localhost:2379,http://[::1]:2379,http://127.0.0.1:2379",
        "--listen-peer-urls=http://localhost:2380,http://[::1]:2380",
        "--listen-metrics-urls=http://localhost:2381,http://[::1]:2381",
        "--advertise-client-urls=http://localhost:2379",
      );
      for (const host of ["127.0.0.1", "[::1]", "localhost"]) {
        expect(await said(quoratectl, `--endpoints=${host}:2379`, "put", "a", "b")).toBe("OK\n");
        for (const path of ["2380/version", "2381/health"]) await answers(`http://${host}:${path}`);
      }
    });
  },
);
