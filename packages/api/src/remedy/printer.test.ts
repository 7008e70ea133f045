import { expect, test } from "vitest";
import { newMemberHealth } from "../gen/quorate.gen.ts";
import { type AdvisedMachine, machineIn, podAt, type ReportedStartMode } from "./machine.ts";
import { memberAdvice } from "./member-advice.ts";
import { type ActionName, actionSteps, adviceSentences, adviceSteps, clauseFor } from "./printer.ts";
import { lastResortOf } from "./remedy-text.ts";

const urls = { host: "http://m1:2380", pod: "https://q-1.q.prod.svc:2380" };
type Host = keyof typeof urls;

const never: Record<ReportedStartMode | Host | "all", RegExp> = {
  all: /undefined|\brm\b|delete pvc/,
  etcd: /--rejoin|quorate (start|join|recover)|(stop|restart|-u) quorate/,
  flags: /quorate start|(stop|restart|-u) etcd/,
  start: /--initial-cluster|--rejoin|--force-new-cluster|quorate join|member (add --|update)/,
  unknown: /(stop|restart|-u) etcd/,
  host: /kubectl|\bpod\b|claim/,
  pod: /systemctl|journalctl|\b(mv|cp) |quorate join/,
};

const usual = /as usual/;
const added = /member add --peer-urls=\S+ -- m1.*has printed/;
/** The start mode chooses the pattern, then the host, and then `other`. */
const wanted: Record<ActionName, Partial<Record<ReportedStartMode | Host, RegExp>> & { other: RegExp }> = {
  stop: { pod: /pod stopped/, other: /systemctl stop/ },
  restart: { pod: /persistent volume.*kubectl -n prod delete pod q-1/, other: /systemctl restart/ },
  "read-log": { pod: /kubectl -n prod logs --tail=100 q-1/, other: /journalctl -u/ },
  "move-away": { pod: /Retain, then delete its claim/, other: /mv \/d \/d.old.*mv \/w \/w.old/ },
  "keep-copy": { pod: /copy of its volume/, other: /cp -a \/d .*cp -a \/w / },
  start: { pod: /delete pod q-1/, other: usual },
  "start-old": { pod: /old volume/, other: /old data directory/ },
  "first-start": { start: /peer URL http/, other: /--initial-cluster-state=existing/ },
  "trust-copy": { other: /once with --trust-copy/ },
  force: {
    start: /quorateutl doctor \/d/,
    etcd: /--force-new-cluster\./,
    other: /--force-new-cluster.*watchers read again/s,
  },
  rejoin: { start: usual, etcd: /member remove a1.*member add/, other: /with --rejoin/ },
  add: { start: usual, other: added },
  join: { start: usual, etcd: added, unknown: added, pod: added, other: /quorate join CLIENT_URL --name m1/ },
  replace: { pod: /^Keep its volume.*delete pod q-1$/, other: /^Stop it.* mv .*Start it/ },
  "add-another": { other: /member add NAME/ },
  "add-to-unit": { other: /member add NAME.*member\.env.*enable --now/ },
  "end-wait": { other: /ctl member remove a1/ },
  remove: { other: /ctl member remove a1/ },
  "update-url": { start: /^$/, other: /ctl member update a1/ },
};

const textOf = (steps): string => steps.map(({ text, command = "" }) => `${text} ${command}`).join(" ");
const onHosts = (...lines: ReportedStartMode[]) =>
  lines.flatMap((startMode) => Object.keys(urls).map((host) => [startMode, host]));

function expectFit(text: string, startMode: ReportedStartMode, host: Host): void {
  for (const pattern of [never.all, never[startMode], never[host]]) expect(text).not.toMatch(pattern);
}

test.each(onHosts("etcd", "flags", "start", "unknown"))(
  "each action fits the start mode %s on a %s",
  (startMode, host) => {
    const peerUrls = [urls[host]];
    const paths = { dataDir: "/d", walDir: "/w" };
    const machine: AdvisedMachine = {
      id: 0xa1n,
      name: "m1",
      ctl: "ctl",
      startMode,
      peerUrls,
      pod: podAt(peerUrls),
      ...paths,
    };
    for (const [action, patterns] of Object.entries(wanted)) {
      if (host === "pod" && action === "add-to-unit") continue;
      const text = textOf(actionSteps(machine, [action]));
      expect(text, action).toMatch(patterns[startMode] ?? patterns[host] ?? patterns.other);
      const own = clauseFor({ ...machine, own: { listsOthers: false } }, action);
      expectFit([text, clauseFor(machine, action), own].join("\n"), startMode, host);
    }
  },
);

const row = (id: bigint, more = {}) => ({ ...newMemberHealth(), id, role: "voter", state: "healthy", ...more });

test.each(onHosts("etcd", "flags", "start"))(
  "the advice for each state fits the start mode %s on a %s",
  (startMode, host) => {
    const all = { peerUrls: [urls[host]], isForeign: startMode === "etcd" };
    const told = { ...all, contacts: startMode === "start" ? "m" : "" };
    for (const state of ["unstarted", "unreachable", "crash-looping", "fenced"]) {
      const rows = [row(1n, { ...all, state }), row(2n, told), row(3n, told)];
      const machine = machineIn(rows, rows[0], "m1", "ctl");
      const advice = memberAdvice(rows, rows[0], true);
      expect(advice).not.toEqual([]);
      expectFit(textOf(adviceSteps(machine, advice)) + adviceSentences(machine, advice).join(), startMode, host);
    }
  },
);

test("a member that tells etcd's flags gets their steps among members with quorate start", () => {
  const rows = [row(1n, { accessFlags: ["--insecure"] }), row(2n, { contacts: "m" }), row(3n)];
  expect(rows.map((one) => machineIn(rows, one, "", "").startMode)).toEqual(["flags", "start", "start"]);
});

test("the last resort for quorate start is no forced start, even if recover is not possible", () => {
  const lost = [2n, 3n].map((id) => row(id, { state: "unreachable" }));
  expect(lastResortOf([row(1n), ...lost], () => "m1")).toContain("--force-new-cluster");
  expect(lastResortOf([row(1n, { contacts: "m" }), ...lost], () => "m1")).toMatch(/doctor`, which prints the steps$/);
});

test.each([
  ["https://q-0.q.ns.svc.cluster.local:2380", { name: "q-0", namespace: "ns" }],
  ["http://q.ns.svc:2380", undefined],
  ["http://a.b.c.svcs.example:2380", undefined],
  ["http://$(x).q.ns.svc:2380", undefined],
])("the peer URL %s names the pod %j", (url, pod) => expect(podAt([url])).toEqual(pod));

test("no action for a member of quorate dev names a service manager, and its log is a file", () => {
  const dev = { key: 1, logFile: "/my dir/m1.log" };
  const machine: AdvisedMachine = { name: "m1", startMode: "flags", peerUrls: [urls.host], dev };
  for (const one of [machine, { ...machine, dev: {} }])
    expect(
      textOf(
        actionSteps(
          one,
          Object.keys(wanted).filter((action) => action !== "add-to-unit"),
        ),
      ),
    ).not.toMatch(/systemctl|journalctl|undefined/);
  expect(actionSteps(machine, ["read-log"])[0].command).toBe("tail -n 100 '/my dir/m1.log'");
});
