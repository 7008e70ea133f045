import { ClusterMethods, encodeMemberAddRequest } from "@quorate/api";
import { expect, test } from "vitest";
import { ServedMember } from "../../testing/served-member.ts";

test("a request for a new member with 100,000 URLs is refused before it is decoded", async () => {
  const served = await ServedMember.start();
  const peerUrls = Array<string>(100_000).fill("");
  const call = served.begin(ClusterMethods.memberAdd, encodeMemberAddRequest({ peerUrls }));
  await expect(served.answerTo(call)).rejects.toThrow("given member URLs are invalid");
  // The check after the decoder has another explanation.
  expect(Buffer.from(call.details ?? []).toString()).toContain("The request has too many URLs.");
});
