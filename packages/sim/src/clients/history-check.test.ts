import { encodeLeaseGrantRequest, encodeLeaseRevokeRequest, encodePutRequest, newPutRequest } from "@quorate/api";
import { toLeaseId, utf8Encode } from "@quorate/base";
import { encodeRaftRequest, RequestKind } from "@quorate/state";
import { describe, expect, test } from "vitest";
import type { HistoryRequest, HistoryOperation, TxnStep } from "@quorate/history";
import { checkClientHistory, resolveUnknown } from "./history-check.ts";
import { entryHash, GlobalLog } from "../invariants/global-log.ts";
import { withOperationNumber, operationNumberOf } from "./operation-number.ts";
import { KeyValueModel } from "../invariants/key-value-model.ts";
import { proposalOf } from "./requests.ts";

type Result = HistoryOperation["result"];

/** A history of operations, and a log that contains some of them. */
class Story {
  readonly operations: HistoryOperation[] = [];
  readonly globalLog: GlobalLog = new GlobalLog();
  readonly model: KeyValueModel = new KeyValueModel();

  /** Adds an operation to the history and returns its position. */
  did(request: HistoryRequest, result: Result): number {
    const place = this.operations.length;
    this.operations.push({ client: "c", invoke: 10 * place, return: 10 * place + 5, request, result });
    return place;
  }

  commit(place: number): void {
    const request = (this.operations[place] as HistoryOperation).request;
    const { kind, body } = proposalOf(request) as { readonly kind: number; readonly body: Uint8Array };
    this.append(kind, withOperationNumber(body, place));
  }

  /** Commits a request that is not in the history. */
  append(kind: number, body: Uint8Array): void {
    const origin = { origin: 1, serial: this.globalLog.commit + 1, username: "", authRevision: 0 };
    const data = encodeRaftRequest(kind, body, origin);
    const index = this.globalLog.commit + 1;
    const entry = this.globalLog.add(index, 2, 0, data, entryHash(0, data), 2);
    this.globalLog.commitNext(entry);
    this.model.commit(entry);
  }

  checkClientHistory(): void {
    checkClientHistory({ operations: this.operations }, this.globalLog, this.model);
  }

  results(): Result[] {
    return resolveUnknown({ operations: this.operations }, this.globalLog, this.model).operations.map(
      ({ result }) => result,
    );
  }
}

const put = (key: string, value: string): TxnStep => ({ kind: "put", key, value });
const unknown: Result = { status: "unknown" };
const wrote = (revision: number): Result => ({ status: "ok", revision, response: { kind: "put" } });
const read = (version: number): Result => ({
  status: "ok",
  revision: 3,
  response: { kind: "range", kvs: [{ key: "k", value: "b", createRevision: 2, modRevision: 3, version }], count: 1 },
});

test("a request body carries an operation number only after it was added", () => {
  const body = Uint8Array.of(1, 2, 3);
  expect(operationNumberOf(withOperationNumber(body, 0xfedcba98))).toBe(0xfedcba98);
  expect(operationNumberOf(body)).toBeUndefined();
  expect(operationNumberOf(new Uint8Array(10))).toBeUndefined();
});

describe("operations without a response", () => {
  test("get their result from the committed log: a response, no effect, or never executed", () => {
    const story = new Story();
    const first = story.did(put("k", "a"), unknown);
    const lost = story.did(put("k", "lost"), unknown);
    const txn = story.did(
      {
        kind: "txn",
        compares: [{ target: "value", key: "k", result: "=", value: "a" }],
        success: [put("k", "b"), { kind: "range", key: "k" }],
        failure: [],
      },
      unknown,
    );
    const none = story.did({ kind: "delete", key: "other" }, unknown);
    for (const place of [first, txn, none]) story.commit(place);
    const results = story.results();
    expect(results[first]).toEqual(wrote(2));
    expect(results[lost]).toMatchObject({ status: "failed" });
    expect(results[none]).toMatchObject({ status: "failed" });
    expect(results[txn]).toMatchObject({
      status: "ok",
      revision: 3,
      response: { succeeded: true, responses: [{ kind: "put" }, { kvs: [{ value: "b", version: 2 }] }] },
    });
    story.checkClientHistory();
  });

  test("are checked in any number", () => {
    const story = new Story();
    for (let i = 0; i < 200; i++) story.commit(story.did({ kind: "delete", key: `${i % 3}` }, unknown));
    for (let i = 0; i < 200; i++) story.commit(story.did(put("same", "value"), unknown));
    story.did(
      { kind: "range", key: "same" },
      { status: "ok", revision: 201, response: { kind: "range", kvs: [], count: 1 } },
    );
    expect(() => story.checkClientHistory()).toThrow(expect.objectContaining({ invariant: "G1" }));
    story.operations.pop();
    story.checkClientHistory();
  });

  test("are part of the state that later reads must return", () => {
    const judgeWith = (version: number): void => {
      const story = new Story();
      story.commit(story.did(put("k", "a"), unknown));
      story.commit(story.did(put("k", "b"), wrote(3)));
      story.did({ kind: "range", key: "k" }, read(version));
      story.checkClientHistory();
    };
    judgeWith(2);
    expect(() => judgeWith(1)).toThrow(expect.objectContaining({ invariant: "G1" }));
  });
});

describe("acknowledged writes", () => {
  test("must be in the committed log", () => {
    const story = new Story();
    story.did(put("k", "a"), wrote(2));
    expect(() => story.checkClientHistory()).toThrow(expect.objectContaining({ invariant: "G2" }));
  });

  test("must have created the revision of their response", () => {
    const story = new Story();
    story.commit(story.did(put("k", "a"), wrote(3)));
    expect(() => story.checkClientHistory()).toThrow(expect.objectContaining({ invariant: "G2" }));
  });

  test("must be in the log only once, like writes without a response", () => {
    const story = new Story();
    const place = story.did(put("k", "a"), unknown);
    story.commit(place);
    story.checkClientHistory();
    story.commit(place);
    expect(() => story.checkClientHistory()).toThrow(expect.objectContaining({ invariant: "G2" }));
  });
});

describe("writes that no client recorded", () => {
  const lease = toLeaseId(7n);
  const putLeased = (story: Story, key: string): void =>
    story.append(RequestKind.put, encodePutRequest({ ...newPutRequest(), key: utf8Encode(key), lease }));

  test("come from lease clients and expired leases, and reads must return them", () => {
    const story = new Story();
    story.append(RequestKind.leaseGrant, encodeLeaseGrantRequest({ id: lease, ttl: 5 }));
    putLeased(story, "lease/a");
    story.append(RequestKind.leaseRevoke, encodeLeaseRevokeRequest({ id: lease }));
    const range = { kind: "range", key: "a", rangeEnd: "\0" } as const;
    story.did(range, { status: "ok", revision: 3, response: { kind: "range", kvs: [], count: 0 } });
    story.checkClientHistory();
    story.did(range, { status: "ok", revision: 2, response: { kind: "range", kvs: [], count: 0 } });
    expect(() => story.checkClientHistory()).toThrow(expect.objectContaining({ invariant: "G1" }));
  });

  test("must not change keys of other clients", () => {
    const story = new Story();
    story.append(RequestKind.leaseGrant, encodeLeaseGrantRequest({ id: lease, ttl: 5 }));
    putLeased(story, "k");
    expect(() => story.checkClientHistory()).toThrow(expect.objectContaining({ invariant: "G2" }));
  });
});
