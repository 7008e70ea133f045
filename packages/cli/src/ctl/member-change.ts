/** The commands member plan, apply, replace, cancel and history. */
import {
  checkTolerance,
  type MemberEdit,
  type Operation,
  outcomeText,
  type Plan,
  stateOfOperation,
  startsByUnit,
} from "@quorate/api";
import { AbortError } from "@quorate/base";
import { type ChangeRequest, type Client, type Edit, isUnsupported } from "@quorate/client";
import { confirm } from "../confirm.ts";
import { CommandError, Exit, outputColumns } from "../io.ts";
import { historyText, operationJson, planJson, planText } from "../print/operations.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import { type Context, type ContextWith, toCommandError } from "./context.ts";
import { removalWarnings } from "./removal-warnings.ts";
import { editOptions, editsOf, replacementEdits } from "./member-edits.ts";
import { joinLine, OperationView } from "./operation-view.ts";

const applyOptions = [
  ["yes", "bool", "false", "Do not ask", { letter: "y" }],
  ["id", "string", "", "Name of the operation. A repeated name gives the first outcome"],
  ["no-wait", "bool", "false", "Return when the cluster has stored the operation"],
  ["allow-lower-tolerance", "bool", "false", "Allow a final configuration that survives less than the present one"],
  [
    "wait-timeout",
    "duration",
    "10m",
    "Give up and remove the new learners if a member does not run, or makes no progress, for this time",
  ],
] as const;

type Form = "simple" | "table" | "json";

function formOf({ options }: Context): Form {
  const form = options.writeOut;
  if (form === "simple" || form === "table" || form === "json") return form;
  throw new CommandError(Exit.badFeature, "unsupported output format", "Use -w simple, table or json.");
}

const printJson = (c: Context, value: object): void => c.io.out(`${JSON.stringify(value)}\n`);

/** Waits for a call that only a cluster of Quorate has. */
async function askQuorate<T>(call: Promise<T>, instead: string): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!isUnsupported(error)) throw toCommandError(error);
    throw new CommandError(Exit.badFeature, "members run etcd, which stores no operations", instead);
  }
}

/**
 * Shows the plan, and asks for confirmation. Returns undefined without asking if the request has the ID of an earlier
 * operation, whose edits may already be applied.
 */
async function agreeOnPlan(
  c: ContextWith<typeof applyOptions>,
  client: Client,
  request: ChangeRequest,
  print: (text: string) => void,
): Promise<Plan | undefined> {
  const { id = "", edits, allowLowerTolerance = false } = request;
  if (id !== "" && (await askQuorate(client.membership.history(), "Leave out --id.")).some((one) => one.id === id))
    return undefined;
  const plan = await c.ask(client.membership.plan(edits));
  print(planText(plan, formOf(c) === "table"));
  await c.ask(Promise.resolve().then(() => checkTolerance(plan, { allowLowerTolerance })));
  await confirm(c);
  print("\n");
  return plan;
}

/** Returns the last state of the operation. */
async function follow(
  c: Context,
  client: Client,
  request: ChangeRequest,
  view: OperationView,
): Promise<Operation | undefined> {
  const interruption = new AbortController();
  const stopListening = c.io.onInterrupt(() => interruption.abort());
  const ticks = setInterval(() => view.onTick(), 500);
  let last: Operation | undefined;
  try {
    for await (last of client.membership.change(request, { signal: interruption.signal })) view.show(last);
    return last;
  } catch (error) {
    if (isUnsupported(error)) await askQuorate(Promise.reject(error), "Leave out --id.");
    const failure =
      error instanceof AbortError ? new CommandError(Exit.interrupted, "interrupted") : toCommandError(error);
    if (last === undefined || last.id === "") throw failure;
    const next = `Operation ${last.id} goes on in the cluster. \`quoratectl member history\` shows its state, and \`quoratectl member cancel\` ends it.`;
    throw new CommandError(failure.exitCode, failure.message, [failure.explanation ?? [], next].flat().join("\n"));
  } finally {
    clearInterval(ticks);
    stopListening();
    view.clear();
  }
}

function requestOf({ io, options }: ContextWith<typeof applyOptions>, edits: readonly Edit[]): ChangeRequest {
  if (options.given("id") && options.id === "") throw new CommandError(Exit.badArgs, "--id is empty");
  const waitTimeoutMs = Math.round(options.waitTimeout);
  if (waitTimeoutMs < 1) throw new CommandError(Exit.badArgs, "--wait-timeout must be positive, for example 10m");
  return {
    edits,
    id: options.id,
    allowLowerTolerance: options.allowLowerTolerance,
    waitTimeoutMs,
    requestedBy: io.variables["SUDO_USER"] ?? io.variables["USER"] ?? io.variables["USERNAME"] ?? "",
  };
}

async function applyEdits(c: ContextWith<typeof applyOptions>, edits: readonly Edit[]): Promise<number> {
  const isJson = formOf(c) === "json";
  // With JSON output, progress goes to stderr, so that stdout has only the final JSON value.
  const print = (text: string): void => (isJson ? c.io.err(text) : c.io.out(text));
  const wanted = requestOf(c, edits);
  const client = await c.lastingClient();
  const plan = await agreeOnPlan(c, client, wanted, print);
  const request = { ...wanted, configuration: plan?.configuration ?? "" };
  const { members } = await c.ask(client.clusterStatus());
  // Discover the other members first, because the change may remove the only endpoint.
  await client.findMembers();
  const startLine = (edit: MemberEdit, operation: Operation): string => joinLine(edit, operation, members, c.endpoints);
  const view = new OperationView(c.io, print, startLine, startsByUnit(members));
  const instead = "Nothing was changed. Leave out --no-wait, so that this tool takes the steps.";
  const operation = c.options.noWait
    ? await askQuorate(client.membership.apply(request), instead)
    : await follow(c, client, request, view);
  if (operation === undefined) return Exit.error;
  if (c.options.noWait) {
    view.show(operation);
    view.clear();
  }
  const added = (operation.plan?.edits ?? []).filter(({ peerUrls }) => peerUrls.length > 0);
  if (isJson)
    printJson(c, { ...operationJson(operation), startLines: added.map((edit) => startLine(edit, operation)) });
  const state = stateOfOperation(operation);
  if (state !== "running" && state !== "succeeded") throw new CommandError(Exit.error, outcomeText(operation));
  if (!isJson) print(`${outcomeText(operation)}\n`);
  if (edits.some(({ action }) => action === "remove")) c.io.err(removalWarnings(members));
  return Exit.success;
}

const plan: CtlCommand = defineCommand({
  path: ["member", "plan"],
  usage: "<edits>",
  help: "Shows the steps of a membership change, and what the cluster survives after each; changes nothing",
  options: editOptions,
  async run(c) {
    const form = formOf(c);
    const edits = editsOf(c);
    const made = await c.ask((await c.client()).membership.plan(edits));
    if (form === "json") printJson(c, planJson(made));
    else c.io.out(planText(made, form === "table"));
    return Exit.success;
  },
});

const apply: CtlCommand = defineCommand({
  path: ["member", "apply"],
  usage: "<edits> [options]",
  help: "Adds, removes, promotes and demotes members in one change: shows the plan, asks, and executes it",
  options: [...editOptions, ...applyOptions],
  run: async (c) => await applyEdits(c, editsOf(c)),
});

const replace: CtlCommand = defineCommand({
  path: ["member", "replace"],
  usage: "<old name or ID> <NAME=PEER_URL[@ZONE]> [options]",
  help: "Replaces a member by a new one in one change",
  options: applyOptions,
  run: async (c) => await applyEdits(c, replacementEdits(c)),
});

const cancel: CtlCommand = {
  path: ["member", "cancel"],
  usage: "[operation ID]",
  help: "Ends the running membership change, and removes its learners",
  options: [],
  async run(c) {
    const form = formOf(c);
    if (c.args.length > 1) throw new CommandError(Exit.badArgs, "member cancel accepts one operation ID");
    const instead =
      "Interrupt the `quoratectl member apply` that takes the steps, or remove its learner with `quoratectl member remove`.";
    const operation = await askQuorate((await c.client()).membership.cancel(c.args[0]), instead);
    if (form === "json") printJson(c, operationJson(operation));
    else c.io.out(`${outcomeText(operation)}\n`);
    return Exit.success;
  },
};

const history: CtlCommand = {
  path: ["member", "history"],
  usage: "",
  argumentsMax: 0,
  help: "Shows the last membership changes: when, who asked, and what the cluster could lose before and after",
  options: [],
  async run(c) {
    const form = formOf(c);
    const operations = await askQuorate(
      (await c.client()).membership.history(),
      "If the cluster has a member of this release, ask that one.",
    );
    if (form === "json") printJson(c, { operations: operations.map(operationJson) });
    else c.io.out(historyText(operations, form === "table", outputColumns(c.io)));
    return Exit.success;
  },
};

export const memberChangeCommands: readonly CtlCommand[] = [plan, apply, replace, cancel, history];
