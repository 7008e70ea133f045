/** Finds clients that members refuse again and again, and clients whose certificates expire soon. */
import type { RefusedClient } from "@quorate/api";
import { durationText } from "@quorate/base";
import { expiryText } from "./certificate-rules.ts";
import { counted, type Finding, groupsOf, type Step, warning } from "./finding.ts";
import type { RuleContext } from "./rule-context.ts";

/** A person who mistypes a key or a password stays below this. */
const refusalsMin = 5;
const shownMax = 10;

function refusalSteps(c: RuleContext, { kind, user }: RefusedClient): Step[] {
  const wait = "This finding ends six minutes after the last refusal.";
  if (kind === "certificate")
    return [{ text: `Give the program there valid credentials and the current CA, and restart it. ${wait}` }];
  if (kind === "login") return [{ text: `Give the program there the right user and password, or stop it. ${wait}` }];
  return [
    {
      text: "Compare the request with the permissions of the user. Mind a slash at the start of a key.",
      command: c.ctl(["user", "get", "--detail", ...(user.startsWith("-") ? ["--"] : []), user]),
    },
    { text: `Grant the permission, or correct the program. ${wait}` },
  ];
}

function refusalFindings(c: RuleContext): Finding[] {
  const all = c.observation.members.flatMap(({ label, view }) =>
    (view?.health?.refusedClients ?? []).map((refused) => ({ ...refused, label })),
  );
  return groupsOf(
    all.toSorted((a, b) => a.agoMs - b.agoMs),
    ({ client }) => client,
  )
    .map((group) => ({ group, sum: group.reduce((sum, { count }) => sum + count, 0) }))
    .filter(({ sum }) => sum >= refusalsMin)
    .sort((a, b) => b.sum - a.sum)
    .slice(0, shownMax)
    .map(({ group, sum }) =>
      warning("client-refused", group[0].client, {
        title: `${group[0].client} was refused ${counted(sum, "time")}`,
        evidence: group
          .slice(0, shownMax)
          .map(
            ({ label, address, agoMs, cause }) =>
              `last at ${label} ${durationText(1000 * Math.ceil(agoMs / 1000))} ago, from ${address || "a local socket"}: ${cause}`,
          ),
        steps: refusalSteps(c, group[0]),
      }),
    );
}

const renewal: readonly Step[] = [
  { text: "Issue new credentials for it. With a cluster key, use `quorateutl cluster-key issue`." },
  { text: "Restart the program, or let it connect again. A member sees a renewed certificate only then." },
];

function expiryFindings({ observation: { members, wallMs } }: RuleContext): Finding[] {
  const all = members.flatMap(({ label, view }) =>
    (view?.health?.expiringCertificates ?? []).map((certificate) => ({ ...certificate, label })),
  );
  const named = groupsOf(
    all.toSorted((a, b) => a.endMs - b.endMs),
    ({ user }) => user,
  ).map((group) => {
    const [{ user, endMs }] = group;
    const who = user === "" ? "a client without a user" : `the user ${JSON.stringify(user)}`;
    return warning("user-certificate-expiring", user, {
      title: `a certificate of ${who} ${expiryText(endMs - wallMs)}`,
      evidence: group
        .slice(0, shownMax)
        .map(
          (one) =>
            `valid until ${new Date(one.endMs).toISOString()}, shown to ${one.label} from ${one.address || "a local socket"}`,
        ),
      steps: renewal,
    });
  });
  const ends = members.flatMap(
    ({ view }) => view?.metrics?.value("quorate_client_certificate_expiry_timestamp_seconds", { soon: "true" }) ?? [],
  );
  if (named.length > 0 || ends.length === 0) return named;
  return [
    warning("user-certificate-expiring", "", {
      title: `a certificate of a client ${expiryText(1000 * Math.min(...ends) - wallMs)}`,
      evidence: ["members tell its user only to the role root"],
      steps: [{ text: "Run doctor again as root." }],
    }),
  ];
}

export const clientFindings = (c: RuleContext): Finding[] => [...refusalFindings(c), ...expiryFindings(c)];
