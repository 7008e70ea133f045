import { profileOf } from "@quorate/datadir";
import { MemoryCluster } from "@quorate/member/testing";
import { Certificates } from "@quorate/platform/testing";
import { expect, onTestFinished, test } from "vitest";
import { readCommand } from "@quorate/config";
import { PortAccess } from "./port-access.ts";

function withoutCommonName() {
  const files = new Certificates();
  onTestFinished(() => files.remove());
  files.createCa("ca");
  const issue = (names) => files.certificate("m", { subject: "/O=tests", names });
  issue("DNS:a");
  const flags = [`--peer-cert-file=${files.path("m.pem")}`, `--peer-key-file=${files.path("m.key")}`];
  return { issue, terms: new PortAccess(readCommand(flags, {}).config, { peer: files.policy("m") }).terms };
}

test("a member publishes the name of a renewed certificate once, and keeps the old one", async () => {
  const { issue, terms } = withoutCommonName();
  const cluster = await MemoryCluster.start(3, { overrides: terms });
  const leader = cluster.leader();
  const { id } = cluster.up().find(({ isLeader }) => !isLeader);
  const published = () => profileOf(leader.stateMachine, id).certificateNames;
  expect(published()).toEqual(["DNS:a"]);
  issue("DNS:a,DNS:b");
  await cluster.clock.advance(1200);
  expect(published()).toEqual(["DNS:a, DNS:b", "DNS:a"]);
  const { applied } = leader;
  await cluster.clock.advance(5000);
  expect(leader.applied).toBe(applied);
});

test("a member publishes only its 16 newest certificate names", () => {
  const { issue, terms } = withoutCommonName();
  const hosts = Array.from({ length: 17 }, (_, i) => `DNS:${"h".repeat(i + 2)}`);
  for (const host of hosts) {
    issue(host);
    terms.certificateNames();
  }
  expect(terms.certificateNames()).toEqual(hosts.slice(1).reverse());
});
