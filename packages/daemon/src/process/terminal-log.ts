/** The log of `quorate start` in a terminal or in the journal: a few readable lines instead of JSON. */
import { resolve } from "node:path";
import { ctlAdvice } from "@quorate/api";
import { escapeControls, hexId, type LogLevel, type MemberId, wrapWords } from "@quorate/base";
import { type MemberUrl, quorateVersion, type ServerConfig, type ServerFlagName } from "@quorate/config";
import { unknownHost } from "@quorate/server";
import { type JsonLogEntry, type TerminalEvent, terminalEventOf } from "./terminal-events.ts";

/** With one of these settings, the operator has chosen etcd's log. */
export const logFlags: readonly ServerFlagName[] = [
  "logger",
  "log-format",
  "log-level",
  "log-outputs",
  "enable-log-rotation",
  "debug",
];

export interface TerminalPorts {
  write(text: string, level: LogLevel): void;
  /** Undefined for the journal, which adds the time, and has no width. */
  readonly columns: (() => number) | undefined;
  wallMs(): number;
}

/** What the terminal shows of a running server. */
export interface ShownServer {
  readonly config: ServerConfig;
  readonly member: {
    readonly stateMachine: {
      readonly membership: { list(): readonly { readonly id: MemberId; readonly name: string }[] };
    };
  };
}

/** The same text is not shown twice in a row within this time. */
const repeatMs = 60_000;
/** As wide as the time before a title. */
const indent = " ".repeat(10);

const urlsText = (urls: readonly MemberUrl[]): string =>
  urls.some(({ host }) => host === unknownHost) ? "not known yet" : urls.map(({ text }) => text).join(", ");

function statusCommand({ advertiseClientUrls, clusterKey, clientTls }: ServerConfig): string {
  const endpoints = advertiseClientUrls.slice(0, 1).map(({ text }) => text);
  const key = clusterKey === "" ? [] : ["--cluster-key", clusterKey];
  const hasOwnTls = clientTls.certFile !== "" || clientTls.autoTls;
  return `${ctlAdvice(endpoints, ...key, "member", "status")}${hasOwnTls ? " and your TLS flags" : ""}`;
}

/** An output of `ZapLogger`. It takes lines of JSON. */
export class TerminalLog {
  /** Set this when a server has started. It gives the members their names. */
  server: ShownServer | undefined;
  readonly #ports: TerminalPorts;
  #last = { text: "", atMs: 0 };
  /** The last reason to wait. Of the next one, only the new sentences are shown. */
  #waitingFor: readonly string[] = [];
  /** The IDs of the peers that were last shown as unreachable. */
  readonly #unreachable: Set<string> = new Set();
  #isServing = false;

  constructor(ports: TerminalPorts) {
    this.#ports = ports;
  }

  showSettings(config: ServerConfig): void {
    const rows = {
      Name: config.name,
      Directory: resolve(config.dataDir),
      "Client URL": urlsText(config.advertiseClientUrls),
      "Peer URL": urlsText(config.initialAdvertisePeerUrls),
    };
    const lines = Object.entries(rows).map(([label, value]) => `  ${label.padEnd(12)}${escapeControls(value)}\n`);
    this.#ports.write(`Quorate ${quorateVersion}\n${lines.join("")}\n`, "info");
  }

  write(line: string, level: LogLevel): void {
    const event = terminalEventOf(JSON.parse(line) as JsonLogEntry, (id) => this.#nameOf(id));
    if (event !== undefined) this.#onEvent(event, level);
  }

  close(): void {
    // The terminal stays open.
  }

  #nameOf(id: string): string {
    return this.server?.member.stateMachine.membership.list().find((one) => hexId(one.id) === id)?.name || id;
  }

  #onEvent(event: TerminalEvent, level: LogLevel): void {
    switch (event.kind) {
      case "text":
        return this.#show(level, event.title, event.details);
      case "waiting":
        return this.#onWaiting(event.sentences);
      case "peer":
        return this.#onPeer(event.id, event.error);
      case "started":
        this.#waitingFor = [];
        this.#unreachable.clear();
        this.#isServing = false;
        return this.#show("info", "The member has started, and waits for a leader.");
      case "serving": {
        const config = this.server?.config;
        if (this.#isServing || config === undefined) return;
        this.#isServing = true;
        return this.#show("info", `Serving clients at ${urlsText(config.advertiseClientUrls)}.`, [
          "Next: look at the members with",
          statusCommand(config),
        ]);
      }
    }
  }

  #onWaiting(sentences: readonly string[]): void {
    const before = this.#waitingFor;
    const news = sentences.filter((sentence) => !before.includes(sentence));
    this.#waitingFor = sentences;
    if (news.length > 0)
      this.#show("warn", before.length === 0 ? "This machine waits for its cluster." : "Still waiting.", news);
  }

  #onPeer(id: string, error: string | undefined): void {
    if (error === undefined) {
      if (this.#unreachable.delete(id)) this.#show("info", `Member ${this.#nameOf(id)} is reachable again.`);
    } else if (!this.#unreachable.has(id)) {
      this.#unreachable.add(id);
      this.#show("warn", `Warning: member ${this.#nameOf(id)} is unreachable`, [error]);
    }
  }

  #show(level: LogLevel, title: string, details: readonly string[] = []): void {
    const parts = [title, ...details].map((part) => escapeControls(part));
    const text = parts.join("\n  ");
    const atMs = this.#ports.wallMs();
    if (text === this.#last.text && Math.abs(atMs - this.#last.atMs) < repeatMs) return;
    this.#last = { text, atMs };
    const columns = this.#ports.columns?.();
    if (columns === undefined) return this.#ports.write(`${text}\n`, level);
    const lines = parts.flatMap((part) => wrapWords(part, columns - indent.length));
    const time = new Date(atMs).toTimeString().slice(0, 8).padEnd(indent.length);
    this.#ports.write(`${time}${lines.join(`\n${indent}`)}\n`, level);
  }
}
