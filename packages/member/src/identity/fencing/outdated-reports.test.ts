import { expect, test } from "vitest";
import { unconfirmedMembers } from "./outdated-reports.ts";

/** The copy is member 1. By default, a member reports the term 4 without a leader, and the floor ends in that term. */
interface Row {
  /** By member. `asked` is the serial of the request, and `met` that of the cutoff. */
  reports: Record<number, { asked: number; met?: number; lead?: number; term?: number; fence?: string }>;
  voters?: number[];
  lost?: Record<number, number>;
  refusals?: Record<number, number>;
  excused?: number[];
  isChanging?: boolean;
  floorLogTerm?: number;
}

function decide({ reports, voters = [1, 2, 3], lost = {}, refusals = {}, excused = [], ...more }: Row): number[] {
  const byId = (values) => Object.entries(values).map(([id, value]) => [BigInt(id), value]);
  const reportOf = (id, { asked, lead = 0, term = 4, fence }) => ({
    handshake: { id, lead: BigInt(lead), term, lastTerm: 2, fence },
    requestSerial: asked,
  });
  const met = byId(reports).flatMap(([id, { met }]) => (met === undefined ? [] : [[id, met]]));
  const members = unconfirmedMembers({
    localId: 1n,
    reports: new Map(byId(reports).map(([id, report]) => [id, reportOf(id, report)])),
    cutoffs: new Map([...met, ...byId(lost)]),
    refusals: new Map(byId(refusals)),
    excused: new Set(excused.map(BigInt)),
    voters: voters.map(BigInt),
    isChanging: false,
    floorLogTerm: 4,
    ...more,
  });
  return members.map(Number).sort((a, b) => a - b);
}

/** Answers to the first requests, which all began before any answer. */
const first = { asked: 1, met: 10 };
const again = { asked: 11, met: 10 };
const four = [1, 2, 3, 4];

test.each<[string, Row, number[]]>([
  ["nobody leads", { reports: { 2: first, 3: first } }, [2, 3]],
  ["one voter has answered again", { reports: { 2: again, 3: first } }, [3]],
  ["both voters have answered again", { reports: { 2: again, 3: again } }, []],
  ["one request began after the other report", { reports: { 2: first, 3: { asked: 11, met: 12 } } }, [2]],
  ["one voter only calls", { reports: { 2: again, 3: { asked: 0, met: 10 } } }, [3]],
  ["one voter has not met the copy", { reports: { 2: again, 3: { asked: 11 } } }, [3]],

  ["the leader has reported", { reports: { 2: { ...first, lead: 2 }, 3: first } }, []],
  ["the leader has not met the copy", { reports: { 2: { asked: 11, lead: 2 }, 3: again } }, [2]],
  ["the leader's term has ended", { reports: { 2: { ...first, lead: 2 }, 3: { ...first, term: 5 } } }, [2]],
  ["the leader has crashed", { reports: { 2: first, 3: { ...first, lead: 2 } } }, [3]],
  ["both follow its original", { reports: { 2: { ...first, lead: 1 }, 3: { ...first, lead: 1 } } }, []],
  ["a log is beyond the term of one voter", { reports: { 2: { ...first, term: 3 }, 3: first } }, [2]],
  [
    "another copy may have led any term",
    { reports: { 2: { ...first, lead: 2 }, 3: { ...first, term: 2, fence: "copy" } } },
    [2],
  ],

  ["a port was closed before the other request", { reports: { 2: again, 3: first }, refusals: { 2: 0.5 } }, []],
  ["a port was closed after the other request", { reports: { 2: again, 3: first }, refusals: { 2: 2 } }, [3]],
  [
    "the port of a followed leader was closed",
    { reports: { 2: again, 3: { ...first, lead: 2 } }, refusals: { 2: 0.5 } },
    [3],
  ],
  ["a voter was lost after the other request", { reports: { 3: first }, lost: { 2: 2 } }, [3]],
  ["a followed leader was lost before the request", { reports: { 3: { ...again, lead: 2 } }, lost: { 2: 2 } }, []],
  ["the leader runs etcd, and is excused", { reports: { 3: { ...first, lead: 2 } }, excused: [2] }, []],

  ["a voter follows a removed leader", { reports: { 2: again, 3: { ...again, lead: 9 } } }, [9]],
  [
    "that leader has reported, and leads",
    { reports: { 2: first, 3: { ...first, lead: 9 }, 9: { ...first, lead: 9 } } },
    [],
  ],
  [
    "a log is beyond the term of that leader",
    { reports: { 2: { ...first, term: 5 }, 3: { ...again, lead: 9 } }, floorLogTerm: 5 },
    [],
  ],
  ["a learner may have led", { reports: { 2: again, 3: again, 9: { asked: 1, met: 12 } } }, [2, 3]],
  ["only a learner has an early report", { reports: { 2: again, 3: again, 9: first } }, []],

  ["there is one other voter", { voters: [1, 2], reports: { 2: first } }, []],
  ["there is one other voter, and a learner", { voters: [1, 2], reports: { 2: first, 9: first } }, []],
  ["two voters are changing", { voters: [1, 2], reports: { 2: first, 9: first }, isChanging: true }, [2]],
  ["it is a learner of two voters", { voters: [2, 3], reports: { 2: first, 3: first } }, []],
  ["one of four voters has an early report", { voters: four, reports: { 2: again, 3: again, 4: first } }, []],
  ["two of four voters have early reports", { voters: four, reports: { 2: again, 3: first, 4: first } }, [3, 4]],
  [
    "one of four changing voters has an early report",
    { voters: four, reports: { 2: again, 3: again, 4: first }, isChanging: true },
    [4],
  ],
  [
    "one of four voters has an early report, and one is a copy",
    { voters: four, reports: { 2: again, 3: { ...again, fence: "copy" }, 4: first } },
    [4],
  ],
  [
    "one of five voters has an early report",
    { voters: [...four, 5], reports: { 2: again, 3: again, 4: again, 5: first } },
    [],
  ],
  [
    "two of five voters have early reports",
    { voters: [...four, 5], reports: { 2: again, 3: again, 4: first, 5: first } },
    [4, 5],
  ],
])("a copy needs a further report only where a commit may be missing: %s", (_what, row, members) => {
  expect(decide(row)).toEqual(members);
});
