import { KvError } from "@quorate/api";
import { ClientError, Status } from "@quorate/client";
import { expect, test } from "vitest";
import { explainedFailure, statusOf } from "./failures.ts";
import { deniedStatus, refusedUserText, unavailableStatus } from "./messages.ts";
import { Refusal } from "./rows.ts";

const unavailable = (text) => new ClientError(Status.unavailable, text, "");

test.each([
  ["a deleted user", new KvError("authFailed"), deniedStatus],
  ["a lost role", new KvError("permissionDenied"), deniedStatus],
  ["an expired token", new KvError("invalidAuthToken"), deniedStatus],
  ["a missing leader", new KvError("noLeader"), unavailableStatus],
  ["a refused connection", unavailable("connect ECONNREFUSED 127.0.0.1:2379"), unavailableStatus],
  ["a timeout", new ClientError(Status.deadlineExceeded, "context deadline exceeded", ""), unavailableStatus],
  ["a rejected certificate", unavailable("remote error: tls: bad certificate"), 502],
  ["a bug of the console", new TypeError("x is undefined"), 502],
  ["a wrong request", new Refusal("The request is not JSON."), 400],
])("after %s, the page gets a status that names the cause", (_what, error, status) => {
  expect(statusOf(error, false)).toBe(status);
});

test.each([
  ["authFailed", refusedUserText],
  ["userNotFound", refusedUserText],
  ["permissionDenied", "etcdserver: permission denied"],
])("the console explains the refusal %s without a guess about the password", (code, text) => {
  expect(explainedFailure(new KvError(code))).toContain(text);
});
