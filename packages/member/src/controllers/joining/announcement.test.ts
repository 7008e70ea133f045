import { expect, test } from "vitest";
import { missedAnnouncement } from "./announcement.ts";

const byName = ["https://d:2380"];
const byAddress = ["https://10.0.0.4:2380"];
const edit = { action: "add", id: 4n, member: "d", peerUrls: byName };
const unstarted = { id: 4n, name: "", peerUrls: byName };

test.each([
  ["an operation names it at another URL", "d", byAddress, [edit], [unstarted], byName],
  ["that operation has not added it yet", "d", byAddress, [edit], [], byName],
  ["it has the announced URL", "d", byName, [edit], [unstarted], undefined],
  ["it has another name", "e", byAddress, [edit], [unstarted], undefined],
  ["the announced member has started", "d", byAddress, [edit], [{ ...unstarted, name: "d" }], undefined],
  ["member add has its name as the host", "d", byAddress, [], [unstarted], byName],
  ["member add has its URL", "d", byName, [], [unstarted], undefined],
  ["member add has another port", "d", ["https://10.0.0.4:3380"], [], [unstarted], undefined],
])(
  "a machine learns whether it misses the member announced for it if %s",
  (_, name, peerUrls, edits, members, expected) => {
    expect(missedAnnouncement({ name, peerUrls }, edits, members)).toEqual(expected);
  },
);
