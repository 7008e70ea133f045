/** The command member status. */
import { type ClusterStatusResponse, encodeClusterStatusResponse, fitLines } from "@quorate/api";
import { durationText, escapeControls } from "@quorate/base";
import { CommandError, Exit, outputColumns } from "../io.ts";
import { clusterStatusJson, statusText } from "../print/cluster-status.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { awaitGate, gateOptions, type GateRequest, gateRequestOf } from "./gate.ts";

function print(c: Context, form: string, status: ClusterStatusResponse, gate?: object): void {
  if (form === "json") c.io.out(clusterStatusJson(status, gate));
  else if (form === "protobuf") c.io.out(encodeClusterStatusResponse(status));
  else {
    const fitting = { adapt: (text: string) => c.adapt(text), columns: outputColumns(c.io) };
    c.io.out(statusText(status, { isBoxed: form === "table", endpoints: c.endpoints, ...fitting }));
  }
}

/** Prints the verdict, and after a no the status of the last check. @throws CommandError that names what is missing. */
async function passGate(c: Context, form: string, request: GateRequest): Promise<void> {
  const { words, waitMs } = request;
  const { status, counted, obstacles } = await awaitGate(c, request);
  const ok = obstacles.length === 0;
  const isForProgram = form === "json" || form === "protobuf";
  if (!ok || isForProgram) print(c, form, status, { ok, canStop: words, counted, obstacles });
  const named = escapeControls(words.join(", "));
  if (!ok) {
    const what = words.length > 0 ? `${named} cannot stop` : "not all voters are healthy";
    const message = waitMs > 0 ? `${what}, even after ${durationText(waitMs)}` : `${what} now`;
    throw new CommandError(
      Exit.error,
      message,
      fitLines(obstacles.map(escapeControls).join("\n"), outputColumns(c.io)),
    );
  }
  if (isForProgram) return;
  const result = words.length > 0 ? `${named} can stop now.` : "All voters are healthy.";
  c.io.out(`${result} Answered and caught up: ${escapeControls(counted.join(", "))}.\n`);
}

export const memberStatus: CtlCommand = defineCommand({
  path: ["member", "status"],
  usage: "[options]",
  argumentsMax: 0,
  help: "Shows the health of each member, and what the cluster can lose now; works without a quorum",
  options: gateOptions,
  async run(c) {
    const form = c.options.writeOut;
    if (!["simple", "table", "json", "protobuf"].includes(form)) {
      throw new CommandError(Exit.badFeature, "unsupported output format", "Use -w simple, table, json or protobuf.");
    }
    const request = gateRequestOf(c);
    if (request === undefined) print(c, form, await c.ask((await c.statusClient()).clusterStatus()));
    else await passGate(c, form, request);
    return Exit.success;
  },
});
