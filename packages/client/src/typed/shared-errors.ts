/**
 * A program can have several copies of the client: `quorate/testing` and `quorate/embed` contain one, and test runners
 * load ESM and CommonJS separately. `instanceof` must accept the errors of all of them.
 */
import { KvError } from "@quorate/api";
import { AbortError } from "@quorate/base";
import { SessionLostError } from "../concurrency/session.ts";
import { ClientError } from "../errors.ts";
import { CompactedError } from "../watch/watch-stream.ts";
import {
  ConditionError,
  InputError,
  InvalidValueError,
  LockBusyError,
  NameConflictError,
  OperationError,
  RestoredError,
} from "./errors.ts";

const classes = {
  AbortError,
  ClientError,
  CompactedError,
  ConditionError,
  InputError,
  InvalidValueError,
  KvError,
  LockBusyError,
  NameConflictError,
  OperationError,
  RestoredError,
  SessionLostError,
};

for (const [name, shared] of Object.entries(classes)) {
  const mark = Symbol.for(`quorate.${name}`);
  Object.defineProperty(shared.prototype, mark, { value: true });
  Object.defineProperty(shared, Symbol.hasInstance, {
    value(this: object, value: unknown): boolean {
      // Subclasses inherit this method.
      if (this !== shared) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === "object" && value !== null && mark in value;
    },
  });
}
