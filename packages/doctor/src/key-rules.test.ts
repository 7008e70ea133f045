import { expect, test } from "vitest";
import { keyFindings, rotationAdvice } from "./key-rules.ts";

const generation = (name, signs, clients = 0, uses = []) => ({ name, signs, clients, uses });
const app = (agoMs) => [{ user: "app", address: "10.0.0.9", connections: 0, agoMs }];
const files = {
  silent: [],
  old: [generation("1", true)],
  trust: [generation("1", true, 3), generation("2", false)],
  competing: [generation("1", true), generation("2 of another operator", false)],
  sign: [generation("1", false), generation("2", true, 3)],
  used: [generation("1", false, 1), generation("2", true)],
  recent: [generation("1", false, 0, app(599_000)), generation("2", true, 0, app(5))],
  nightly: [generation("1", false, 0, app(600_000)), generation("2", true)],
  renewed: [generation("1", false), generation("2", true, 0, app(5))],
  drop: [generation("2", true)],
};

test.each([
  ["old old silent", "nothing"],
  ["silent silent", "nothing"],
  ["trust old", "no further step"],
  ["trust competing", "no further step"],
  ["trust silent", "must wait"],
  ["trust trust", "safe to sign"],
  ["sign trust", "no further step"],
  ["sign used", "in use on 1 connection"],
  ["sign sign", "safe to drop"],
  ["sign recent", 'but the user "app" used the old one 9m59s ago'],
  ["sign nightly", 'but the user "app" used the old one 10m0s ago'],
  ["renewed nightly", "safe to drop"],
  ["nightly recent", "9m59s ago"],
  ["sign sign:599000", "knows only the clients since its start"],
  ["sign sign:0", "does not tell who"],
  ["drop sign", "no further step"],
])("members with the keys %s: %s", (names, expected) => {
  const states = names
    .split(" ")
    .map((one) => one.split(":"))
    .map(([label, ms = 600_000]) => ({ label, generations: files[label], watchedMs: Number(ms) }));
  expect(rotationAdvice(states)?.title ?? "nothing").toContain(expected);
});

test.each([
  [["4/5", "4/5"], "safe to drop"],
  [["5/5", "5/5"], "a ca.pem without generation 3 or later will refuse m1"],
  [["5/5", "0/0"], "a ca.pem without generation 8 or later will refuse m2"],
  [["0/5", "0/0"], "a ca.pem without generation 8 or later will refuse m2"],
])("before generation 7 is dropped, members have %j cross certificates: %s", (chains, expected) => {
  const generations = [7, 8].map((number) => ({ number, fingerprint: `${number}`, signs: number === 8, clients: 0 }));
  const members = chains.map((chain, at) => {
    const [crossCertificates, crossCertificatesMax] = chain.split("/").map(Number);
    const clusterKey = { generations, watchedMs: 600_000, crossCertificates, crossCertificatesMax };
    return { label: `m${at + 1}`, view: { health: { clusterKey } } };
  });
  expect(keyFindings({ observation: { members } })[0].title).toContain(expected);
});
