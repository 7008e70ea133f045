/** Turns the events of the Raft core into log lines for an operator. */
import { type Clock, hexId, type LogFields, type Logger, type LogLevel, LogLimit, type MemberId } from "@quorate/base";
import { confStateText, messageTypeName, type RaftEvent } from "@quorate/raft";

const campaignCauses = {
  timeout: "it has heard no leader for an election timeout",
  requested: "it expects no leader, and does not wait for the election timeout",
  transfer: "the leader hands over to it",
} as const;

/** Why a member starts no election, with the log level. The first two recur at each timeout, so they use `debug`. */
const obstacles = {
  notVoter: ["debug", "it is not a voter"],
  fenced: ["debug", "it is fenced"],
  installingSnapshot: ["info", "it is installing a snapshot"],
  unappliedChange: ["warn", "it must first apply a committed membership change"],
  lastTerm: ["warn", "there is no higher term"],
} as const;

const refusals = {
  oldTerm: "it knows a newer term",
  hasLeader: "it has a leader",
  alreadyVoted: "it has given its vote in that term",
  logBehind: "its log is newer than the candidate's",
  // A member with an intact disk refuses too, until it has compared that disk with what its peers know.
  fenced: "it is still starting, or cannot trust its own log",
} as const;

const retreats = {
  newerTerm: "another member has a newer term",
  otherLeader: "it supports another member as leader",
  noQuorum: "no quorum has answered for an election timeout",
  outvoted: "too many voters have refused",
  mayNotCampaign: "a membership change or fencing forbids it now",
} as const;

const faults = {
  gap: "its entries leave a gap",
  termOrder: "its terms are out of order",
  beyondLog: "it names an entry after the end of the leader's log",
  configuration: "its configuration is impossible",
  withoutReceiver: "its configuration lacks this member",
  secondLeader: "this member is the leader of that term",
} as const;

const requests = { proposal: "a proposal", read: "a linearizable read", transfer: "a leadership transfer" } as const;

/** Returns the hook that logs the events of the member `id`. Anybody can cause them with messages, so it has a limit. */
export function raftEventLogger(
  id: MemberId,
  ports: { readonly logger: Logger; readonly clock: Clock },
): (event: RaftEvent) => void {
  const limited = new LogLimit(ports.logger, ports.clock);
  return (event) => limited.log(...toLine(id, event));
}

/** Tools for etcd match "became leader at term", "is starting a new election at term" and "no leader at term". */
function toLine(id: MemberId, event: RaftEvent): [level: LogLevel, message: string, fields?: LogFields] {
  const self = hexId(id);
  switch (event.kind) {
    case "recovered": {
      const { stored, used } = event;
      const fields = {
        "stored-term": stored.term,
        "stored-commit": stored.commit,
        term: used.term,
        commit: used.commit,
      };
      return ["info", "recovered term or commit index from the log, because the hard state is older", fields];
    }
    case "campaignStarted":
      return [
        "info",
        `${self} is starting a new election at term ${event.term}`,
        { reason: campaignCauses[event.cause] },
      ];
    case "campaignBlocked": {
      const [level, reason] = obstacles[event.obstacle];
      return [level, `${self} starts no election in term ${event.term}, because ${reason}`];
    }
    case "voted": {
      const vote = `${hexId(event.candidate)} its ${event.isPreVote ? "pre-vote" : "vote"} for term ${event.term}`;
      if (event.refusal === undefined) return [event.isPreVote ? "debug" : "info", `${self} gives ${vote}`];
      return ["info", `${self} refuses ${vote}, because ${refusals[event.refusal]}`];
    }
    case "elected":
      return [
        "info",
        `${self} became leader at term ${event.term}`,
        { "elected-by": event.voters.map(hexId).join(",") },
      ];
    case "steppedDown": {
      const level = event.cause === "noQuorum" ? "warn" : "info";
      return [level, `${self} gives up the leadership of term ${event.term}, because ${retreats[event.cause]}`];
    }
    case "campaignEnded":
      return ["info", `${self} ends its campaign in term ${event.term}, because ${retreats[event.cause]}`];
    case "transferExpired":
      return ["info", `${self} stays leader, because ${hexId(event.to)} has not taken over within an election timeout`];
    case "noLeader":
      return ["info", `${self} no leader at term ${event.term}; ${requests[event.dropped]} cannot be forwarded`];
    case "entriesLost": {
      const message = `${hexId(event.member)} has lost entries that it had acknowledged; check its disk`;
      return ["warn", message, { "acknowledged-index": event.acknowledged }];
    }
    case "inputIgnored": {
      const input = `${messageTypeName(event.type)} from ${hexId(event.from)}`;
      return ["warn", `${self} ignores a ${input}, because ${faults[event.fault]}`];
    }
    case "configured":
      return ["info", `${self} now uses the configuration ${confStateText(event.config)}`];
  }
}
