/** Makes this machine a member, through the client API of the cluster. */
import { setTimeout as sleep } from "node:timers/promises";
import {
  canLoseText,
  type ClusterStatusResponse,
  editText,
  isAddition,
  isRunning,
  KvError,
  type MemberEdit,
  type MemberHealth,
  memberText,
  type Operation,
  outcomeText,
  shellCommand,
  stateOfOperation,
  survivesLess,
} from "@quorate/api";
import { errorText, hexId, type MemberId, type Logger } from "@quorate/base";
import {
  Client,
  ClientError,
  type Edit,
  isTemporary,
  isUnsupported,
  type RequestOptions,
  type TlsOptions,
  type User,
} from "@quorate/client";
import { BootError, type RemoteMember } from "@quorate/datadir";
import type { Joiner, RemoteCluster, RemovedMember } from "@quorate/member";
import { pemText, readBytes } from "@quorate/platform";
import type { ServerConfig } from "@quorate/config";
import { isAddedAgain, type JoinFacts, laterNamesake, sharesUrl } from "./decisions.ts";

export interface ClusterJoinRequest {
  readonly endpoints: readonly string[];
  readonly replace: string | undefined;
  readonly isLearner: boolean;
  readonly user?: User | undefined;
}

/** What the server offers before its member exists. */
interface JoinParts {
  readonly config: ServerConfig;
  readonly logger: Logger;
}

type Admission = RemoteCluster & { readonly memberId: MemberId };
type Machine = Parameters<Joiner["apply"]>[0];
type Progress = AsyncGenerator<Operation, void, undefined>;

const pollMs = 20;
const pollsMax = 10;
/** A cluster that has answered once may be without a leader for this time. */
const timeoutMs = 30_000;
/** A member that is removed while it serves waits only this long for its endpoints, which may be gone. */
const leavingMs = 1000;

/** Returns the TLS options with which a member is a client of its own cluster. */
export function tlsOf({ clientTls }: ServerConfig, endpoints: readonly string[]): TlsOptions | undefined {
  if (!endpoints.some((url) => /^(https|unixs):/i.test(url))) return undefined;
  const read = (path: string): string | undefined => (path === "" ? undefined : pemText(readBytes(path)));
  const { trustedCaFile, clientCertFile, clientKeyFile, certFile, keyFile, autoTls } = clientTls;
  return {
    ca: read(trustedCaFile),
    cert: read(clientCertFile || certFile),
    key: read(clientKeyFile || keyFile),
    insecureSkipVerify: autoTls && trustedCaFile === "",
  };
}

const toRemote = ({ id, name, peerUrls, clientUrls, role }: MemberHealth): RemoteMember => ({
  id,
  name,
  peerUrls,
  clientUrls,
  isLearner: role !== "voter",
});

/** Another change of members comes first. */
const isOthersTurn = (error: unknown): error is KvError =>
  error instanceof KvError &&
  (error.code === "operationRunning" || error.code === "tooManyLearners" || error.reason === "MEMBERS_CHANGED");

const mayPass = (error: unknown): error is KvError | ClientError =>
  isOthersTurn(error) ||
  (error instanceof KvError && error.reason === "PEER_URL_UNREACHABLE" && error.details["late"] === "true") ||
  (isTemporary(error) && error.reason !== "PLAN_TAKES_QUORUM" && error.reason !== "LAST_VOTER");

export class ClusterJoiner implements Joiner {
  readonly #request: ClusterJoinRequest;
  readonly #parts: JoinParts;
  readonly #peerUrls: readonly string[];
  /** Kept from one attempt to the next. */
  #client: Client | undefined;
  #answeredMs: number | undefined;
  #isReached = false;
  #members: readonly MemberHealth[] = [];

  constructor(request: ClusterJoinRequest, parts: JoinParts) {
    this.#request = request;
    this.#parts = parts;
    this.#peerUrls = parts.config.initialAdvertisePeerUrls.map((url) => url.text).sort();
  }

  #connect(): Client {
    const { endpoints, user } = this.#request;
    return new Client({ endpoints, user, tls: tlsOf(this.#parts.config, endpoints) });
  }

  async members(): Promise<readonly RemoteMember[]> {
    const client = this.#connect();
    try {
      return (await client.clusterStatus()).members.map(toRemote);
    } finally {
      await client.close();
    }
  }

  async #readFacts(
    client: Client,
    options?: RequestOptions,
  ): Promise<Omit<JoinFacts, "members"> & ClusterStatusResponse> {
    const history = await client.membership.history(options).catch((error: unknown) => {
      if (isUnsupported(error)) return [];
      throw error;
    });
    const status = await client.clusterStatus(options);
    return { ...status, history, name: this.#parts.config.name, peerUrls: this.#peerUrls };
  }

  async isAddedAgain(clusterId: bigint, removed: RemovedMember): Promise<boolean> {
    const { config, logger } = this.#parts;
    let client: Client | undefined;
    try {
      client = this.#connect();
      const facts = await this.#readFacts(client, removed.hasServed ? { timeoutMs: leavingMs } : {});
      if (facts.header?.clusterId === clusterId && isAddedAgain(facts, removed)) return true;
    } catch (error) {
      logger.log("info", "join: cannot ask whether this member was added again", { error: errorText(error) });
    } finally {
      await client?.close();
    }
    logger.log("warn", `join: ${config.name} was removed, and stays out`, {
      advice: `to add it again, run \`quoratectl member apply ${this.#editsText(undefined)} --no-wait\`, and then this command again`,
    });
    return false;
  }

  async apply(machine: Machine): ReturnType<Joiner["apply"]> {
    this.#client ??= this.#connect();
    const client = this.#client;
    try {
      this.#answeredMs ??= await client.clusterStatus().then(() => performance.now());
      if (!this.#isReached) await this.#proveReachable(client, machine);
      const waitsFor = await machine.checkVersion((await client.clusterStatus()).members.map(toRemote));
      if (waitsFor !== undefined) return { waitsFor };
      const admission = await this.#attempt(client);
      this.#client = undefined;
      return admission;
    } catch (error) {
      if (isOthersTurn(error)) this.#answeredMs = performance.now();
      const isPatient = this.#answeredMs !== undefined && performance.now() - this.#answeredMs <= timeoutMs;
      if (isPatient && mayPass(error)) return { waitsFor: error.explanation ?? error.message };
      await client.close();
      if (!(error instanceof KvError || error instanceof ClientError)) throw error;
      const text = this.#explain(error);
      throw new BootError(`cannot join the cluster at ${this.#request.endpoints.join()}: ${text}`, { cause: error });
    }
  }

  /** The cluster explains some refusals with flags of `member apply`, so these are worded here, from their details. */
  #explain(error: KvError | ClientError): string {
    const { message, explanation, reason, details } = error;
    if (error instanceof KvError && ["userEmpty", "userNotFound", "permissionDenied"].includes(error.code))
      return `${message}. Pass a user with the role root in --user NAME:PASSWORD, or in QUORATE_USER.`;
    if (reason === "NAME_TAKEN" || reason === "PEER_URL_EXIST") {
      const holder = this.#members.find(({ id }) => hexId(id) === details["member"]);
      const fact = holder === undefined ? message : `${memberText(holder)} is at ${holder.peerUrls.join()} already`;
      const flag = reason === "NAME_TAKEN" ? "--name" : "peer URL";
      return `${fact}. Choose another ${flag}. If this machine takes the place of that member, add --replace ${details["member"] ?? "NAME"}.`;
    }
    if (reason !== "LOWERS_TOLERANCE") return explanation ?? message;
    const fall = (what: string): string => `from ${details[`${what}Before`]} to ${details[`${what}After`]}`;
    return `The members that the cluster can lose would go ${fall("members")}, and the zones ${fall("zones")}. Check --zone. To go on anyway, run \`quoratectl member apply ${this.#editsText(this.#request.replace)} --allow-lower-tolerance --no-wait\`, and then this command again.`;
  }

  #editsText(replace: string | undefined): string {
    return this.#edits(replace, undefined)
      .map((edit) =>
        editText({ id: 0n as MemberId, zone: "", ...edit, peerUrls: "peerUrls" in edit ? [...edit.peerUrls] : [] }),
      )
      .join(" ");
  }

  async #proveReachable(client: Client, machine: Machine): Promise<void> {
    try {
      await client.membership.checkPeer(this.#peerUrls, machine.token, { timeoutMs: timeoutMs });
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      await machine.checkItself();
      this.#parts.logger.log(
        "warn",
        "join: members of etcd cannot test the peer URL, so only this machine has done so",
      );
    }
    this.#isReached = true;
  }

  #isHere(other: { readonly peerUrls: readonly string[] }): boolean {
    return sharesUrl(other, { peerUrls: this.#peerUrls });
  }

  /** @param awaited a learner that was added for this machine, and has never run. */
  #edits(replace: string | undefined, awaited: MemberHealth | undefined): Edit[] {
    const { name: member, zone } = this.#parts.config;
    const { isLearner } = this.#request;
    const removal: Edit[] = replace === undefined ? [] : [{ action: "remove", member: replace }];
    if (awaited === undefined)
      return [{ action: isLearner ? "add-learner" : "add", member, peerUrls: this.#peerUrls, zone }, ...removal];
    return awaited.role === "learner" && !isLearner
      ? [{ action: "promote", member: hexId(awaited.id) }, ...removal]
      : removal;
  }

  async #attempt(client: Client): Promise<Admission> {
    const { config, logger } = this.#parts;
    const facts = await this.#readFacts(client);
    const { history, members } = facts;
    this.#members = members;
    const running = history.find(isRunning);
    // It may be about to remove a learner with the URL of this machine.
    if (running !== undefined && running.ending !== "") throw new KvError("operationRunning");
    const named = running?.plan?.edits.find(
      (edit) => isAddition(edit) && (edit.member === config.name || this.#isHere(edit)),
    );
    const hasRun = (id: MemberId): boolean =>
      members.some((member) => member.id === id && member.clientUrls.length > 0);
    if (running !== undefined && named !== undefined && !hasRun(named.id)) {
      this.#checkNamed(named, running);
      return await this.#whenAdded(client, client.membership.watch(running.id));
    }
    const here = members.find((member) => this.#isHere(member));
    const awaited =
      here !== undefined && !hasRun(here.id) && this.#request.replace !== hexId(here.id) ? here : undefined;
    // This process holds the peer port, so the old member does not run there.
    const lost = config.rejoin && here !== undefined && awaited === undefined ? hexId(here.id) : undefined;
    const replace = lost ?? this.#request.replace;
    const edits = this.#edits(replace, awaited);
    if (awaited !== undefined && (awaited.role !== "learner" || edits.length === 0)) {
      if (replace !== undefined)
        logger.log(
          "warn",
          `join: this member was added already, so --replace has no effect; remove ${replace} when this one is healthy`,
        );
      return admissionOf(facts, awaited.id);
    }
    if (replace !== undefined) this.#checkReplace(facts, replace, awaited === undefined ? here : undefined);
    const change = {
      edits,
      requestedBy: `quorate join of ${config.name}`,
      allowLowerTolerance: replace === undefined,
    };
    return await this.#whenAdded(client, client.membership.change(change), awaited?.id);
  }

  /** @param own the member that has run on this machine, if the cluster still has it. */
  #checkReplace(facts: JoinFacts, replace: string, own: MemberHealth | undefined): void {
    const namesake = laterNamesake(facts, replace);
    if (namesake === undefined) return;
    const advice =
      own === undefined
        ? `To join as a further member, remove --replace. To replace that member too, write --replace ${hexId(namesake)}.`
        : `To replace the member whose data this machine has lost, write --replace ${hexId(own.id)}.`;
    const explanation = `This machine has replaced ${replace} before, and a later member has that name now. Nothing was changed. ${advice}`;
    throw new KvError("changeRefused", { explanation });
  }

  #checkNamed({ member, peerUrls, zone }: MemberEdit, { id }: Operation): void {
    const { config } = this.#parts;
    const isOtherZone = zone !== "" && config.zone !== "" && zone !== config.zone;
    if (member === config.name && peerUrls.join() === this.#peerUrls.join() && !isOtherZone) return;
    const flags = shellCommand(
      "--name",
      member,
      "--initial-advertise-peer-urls",
      peerUrls.join(),
      ...(zone === "" ? [] : ["--zone", zone]),
    );
    const explanation = `Operation ${id} waits for a member with ${flags}. Start with these flags, or run \`quoratectl member cancel\`.`;
    throw new KvError("changeRefused", { explanation });
  }

  /** Returns as soon as this machine is a learner. The operation goes on while the member starts. */
  async #whenAdded(client: Client, progress: Progress, knownId?: MemberId): Promise<Admission> {
    for (let isFirst = true; ; isFirst = false) {
      const { value: operation } = await progress.next();
      if (operation === undefined || !isRunning(operation))
        throw new KvError("changeRefused", {
          explanation: operation === undefined ? undefined : outcomeText(operation),
        });
      if (isFirst) this.#logPlan(operation);
      const id = knownId ?? operation.plan?.edits.find((edit) => isAddition(edit) && this.#isHere(edit))?.id;
      // The next message of the watch would come later than the addition.
      for (let polls = 0; id !== undefined && id !== 0n && polls < pollsMax; polls++, await sleep(pollMs)) {
        const status = await client.clusterStatus();
        if (!status.members.some((member) => member.id === id)) continue;
        this.#follow(client, progress).catch(() => undefined);
        return admissionOf(status, id);
      }
    }
  }

  #logPlan({ id, plan }: Operation): void {
    const { logger } = this.#parts;
    const steps = plan?.steps.map((step) => `${step.description} (can lose ${canLoseText(step)})`);
    logger.log("info", "join: the change of members starts", { "operation-id": id, steps });
    for (const text of plan?.missingGuarantees ?? []) logger.log("warn", `join: ${text}`);
    if (!survivesLess(plan?.after, plan?.before)) return;
    logger.log("warn", "join: the cluster will survive less than now", {
      before: canLoseText(plan?.before),
      after: canLoseText(plan?.after),
    });
  }

  async #follow(client: Client, progress: Progress): Promise<void> {
    const { logger } = this.#parts;
    try {
      for await (const operation of progress) {
        if (!isRunning(operation))
          logger.log(stateOfOperation(operation) === "succeeded" ? "info" : "warn", `join: ${outcomeText(operation)}`);
      }
    } catch (error) {
      logger.log("warn", "join: cannot follow the change of members; see `quoratectl member status`", {
        error: errorText(error),
      });
    } finally {
      await client.close();
    }
  }
}

function admissionOf({ header, members }: ClusterStatusResponse, memberId: MemberId): Admission {
  return { clusterId: header?.clusterId ?? 0n, memberId, members: members.map(toRemote) };
}
