import { ClientError, Status } from "@quorate/client";
import { expect, test } from "vitest";
import { UserChecks } from "./user-checks.ts";

const lost = new ClientError(Status.unavailable, "lost", "");
const refused = new ClientError(Status.invalidArgument, "user name is empty", "");

test.each([
  ["7", "8", "8"],
  ["7", lost, ""],
  ["off", lost, "off"],
  ["off", refused, ""],
  ["off", "2", "2"],
])("after the users were %s, the answer %s gives a later revision the users %j", async (first, second, expected) => {
  const answers = [first, second];
  const checks = new UserChecks(async () => {
    const answer = answers.shift();
    if (answer instanceof Error) throw answer;
    return answer;
  });
  checks.onReceived(2);
  // This revision arrives while the first question is under way, so that answer does not count for it.
  checks.onReceived(3);
  const stamped = await checks.stamp([{ revision: 2 }, { revision: 3 }]);
  expect(stamped.map(({ users }) => users)).toEqual([first, expected]);
});
