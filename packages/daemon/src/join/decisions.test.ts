import { type MemberEdit, newOperation, newPlan, type Operation } from "@quorate/api";
import { toMemberId } from "@quorate/base";
import { expect, test } from "vitest";
import { isAddedAgain, type JoinFacts, laterNamesake } from "./decisions.ts";

const idOf = (id: number) => toMemberId(BigInt(id));
const here = ["http://here:2380"];
const there = ["http://there:2380"];
const add = (member: string, id: number, peerUrls = here): MemberEdit => ({
  action: "add",
  member,
  id: idOf(id),
  peerUrls,
  zone: "",
});
const remove = (member: string, id: number): MemberEdit => ({ ...add(member, id, []), action: "remove" });
const done = (...edits: MemberEdit[]): Operation => ({
  ...newOperation(),
  id: "op",
  state: "succeeded",
  plan: { ...newPlan(), edits },
});
const single = (edit: MemberEdit): Operation => ({ ...done(edit), id: "" });
const running = (...edits: MemberEdit[]): Operation => ({ ...done(...edits), state: "running" });
const listed = (name: string, id: number, peerUrls = here) => ({
  name,
  id: idOf(id),
  peerUrls,
  clientUrls: name === "" ? [] : ["http://client:2379"],
});
const facts = (more: Partial<JoinFacts>): JoinFacts => ({
  name: "m4",
  peerUrls: here,
  members: [],
  history: [],
  ...more,
});

const swap = done(add("m4", 4), remove("m3", 3));

test.each<[string, boolean, Partial<JoinFacts>]>([
  ["the command line is new", false, {}],
  ["this machine has replaced an earlier m3", true, { history: [swap] }],
  ["it has done so at another address", true, { history: [swap], peerUrls: ["http://new:1"] }],
  ["it has done so under the name m3", true, { name: "m3", history: [done(add("m3", 4), remove("m3", 3))] }],
  ["it has done so in single steps", true, { history: [single(add("4", 4)), single(remove("m3", 3))] }],
  ["its first attempt has left the same m3", false, { history: [done(add("m4", 4), remove("m3", 9))] }],
  ["it has replaced another member", false, { history: [done(add("m4", 4), remove("m2", 2))] }],
  ["it has joined, and m3 was removed later", false, { history: [done(add("m4", 4)), done(remove("m3", 3))] }],
  ["another machine has replaced m3", false, { name: "m3", history: [done(add("m3", 9, there), remove("m3", 3))] }],
  ["m3 is the lost member of this machine", false, { history: [swap], members: [listed("m3", 9)] }],
  ["no member is named m3", false, { history: [swap], members: [] }],
])("if %s, --replace m3 is stale: %s", (_, isStale, more) => {
  expect(laterNamesake(facts({ members: [listed("m3", 9, there)], ...more }), "m3")).toBe(isStale ? 9n : undefined);
});

const again = running(add("m4", 5));

test.each<[string, "never" | "always" | "after a restart", Partial<JoinFacts>]>([
  ["only its first operation names it", "never", { history: [swap] }],
  ["its first operation still runs", "never", { history: [running(add("m4", 4))] }],
  ["a new operation names it", "always", { history: [again] }],
  ["a new operation has added its learner", "always", { history: [again], members: [listed("", 5)] }],
  [
    "that operation is being cancelled",
    "never",
    { history: [{ ...again, ending: "cancelled" }], members: [listed("", 5)] },
  ],
  ["that learner has run elsewhere", "never", { history: [again], members: [listed("m4", 5)] }],
  ["the cluster still lists it", "never", { history: [again], members: [listed("m4", 4, there)] }],
  ["an operation adds its name at another URL", "never", { history: [running(add("m4", 5, there))] }],
  [
    "an operation adds another name at its URL",
    "never",
    { history: [running(add("m5", 5))], members: [listed("", 5)] },
  ],
  ["an operation replaces it in place", "after a restart", { history: [running(add("m4", 5), remove("m4", 4))] }],
  ["member add has added its URL", "after a restart", { members: [listed("", 5)] }],
  ["member add has added more URLs", "never", { members: [listed("", 5, [...here, ...there])] }],
])("if %s, a removed member joins again: %s", (_, when, more) => {
  const verdicts = [false, true].map((hasServed) => isAddedAgain(facts(more), { id: idOf(4), hasServed }));
  expect(verdicts).toEqual([when !== "never", when === "always"]);
});
