import { encodeResponseHeader, KvError, type RangeRequest } from "@quorate/api";
import {
  type AnswerReservation,
  type ResponseLimiter,
  budgets,
  type Scheduler,
  TurnBudget,
  type UnaryCall,
} from "@quorate/base";
import type { Member } from "@quorate/member";
import type { RangeCursor } from "@quorate/mvcc";
import { toRangeQuery } from "@quorate/state";
import type { Headers } from "../../calls/header.ts";
import { encodeRows, pushVarint } from "./response-parts.ts";

/** The time is checked after this number of keys or bytes. */
const keysPerLook = 512;
const bytesPerLook = 256 * 1024;

/** What all sliced responses share. */
export interface SlicesContext {
  readonly headers: Headers;
  readonly scheduler: Scheduler;
  readonly answers: ResponseLimiter;
}

/** Receives the result of a sliced range. */
export interface SlicesEnd {
  done(): void;
  fail(error: Error): void;
}

/**
 * Answers a possibly large range in slices, one per turn of the loop, all at the same revision.
 *
 * @returns false if the range is small. Then the caller answers it at once.
 */
export function sliceRange(
  call: UnaryCall,
  request: RangeRequest,
  member: Pick<Member, "stateMachine">,
  world: SlicesContext,
  end: SlicesEnd,
): boolean {
  const { stateMachine } = member;
  const filtered =
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0;
  const newest = request.revision <= 0 || request.revision >= stateMachine.store.revision;
  // The index knows the newest number of keys, and a single pair does not take long.
  const isQuick = request.countOnly || request.limit === 1;
  const isSmall = isQuick && !stateMachine.store.isChanging;
  if (newest && request.sortTarget === 0 && !filtered && isSmall) return false;
  stateMachine.kv.counts.add("range");
  stateMachine.kv.counts.endTxn();
  const open = (): RangeCursor => {
    // A snapshot may have replaced the machine since the request came.
    const cursor = member.stateMachine.store.rangeCursor(toRangeQuery(request), true);
    if ("kind" in cursor) throw new KvError(cursor.kind === "future" ? "futureRev" : "compacted");
    return cursor;
  };
  const countRows = (): number => {
    const keys = member.stateMachine.store.countOf(request.key, request.rangeEnd);
    return request.limit > 0 ? Math.min(keys, request.limit) : keys;
  };
  new SlicedRange(call, { open, countRows }, world, end).run();
  return true;
}

interface RangeSource {
  /** @throws KvError if the revision cannot be read. */
  open(): RangeCursor;
  /** Returns the approximate number of rows of the response. */
  countRows(): number;
}

/**
 * Builds one response.
 *
 * Thousands of ranges can find no room for their responses. If each of them kept its first slice, they would need
 * gigabytes. So a response that has to wait after its first slice drops it, and starts again later.
 */
class SlicedRange {
  readonly #call: UnaryCall;
  readonly #source: RangeSource;
  readonly #headers: Headers;
  readonly #scheduler: Scheduler;
  readonly #answers: ResponseLimiter;
  readonly #reservation: AnswerReservation;
  readonly #end: SlicesEnd;
  /** Undefined before the first slice. */
  #cursor: RangeCursor | undefined;
  readonly #parts: Uint8Array[] = [];
  #partBytes = 0;
  #rows = 0;
  #expectedRows: number | undefined;
  #reservedBytes = 0;
  /** Whether the response has had room for its first slice. */
  #hasStarted = false;
  #cancelled = false;

  constructor(call: UnaryCall, source: RangeSource, { headers, scheduler, answers }: SlicesContext, end: SlicesEnd) {
    this.#call = call;
    this.#source = source;
    this.#headers = headers;
    this.#scheduler = scheduler;
    this.#answers = answers;
    // A thousand responses can get room together.
    this.#reservation = this.#answers.open(() => scheduler.largeRanges.start(this.#slice, call.peer), call.peer);
    this.#end = end;
  }

  run(): void {
    this.#call.onCancel(() => {
      this.#cancelled = true;
      this.#forget();
    });
    this.#scheduler.ranges.start(this.#slice, this.#call.peer);
  }

  readonly #slice = (): void => {
    if (this.#cancelled) return;
    try {
      const turn = new TurnBudget(this.#scheduler.clock, this.#hasStarted ? budgets.lanes.largeRanges : budgets.slice);
      const cursor = (this.#cursor ??= this.#source.open());
      for (;;) {
        const slice = cursor.step(keysPerLook, bytesPerLook);
        if (slice.kind === "compacted") throw new KvError("compacted");
        const rows = encodeRows(slice.rows);
        if (rows.length > 0) this.#parts.push(rows);
        this.#partBytes += rows.length;
        this.#rows += slice.rows.length;
        if (slice.done) break;
        if (!this.#reserve(this.#partBytes + cursor.heldBytes)) return;
        if (!turn.isOver) continue;
        this.#scheduler.largeRanges.continue(this.#slice, this.#call.peer);
        return;
      }
      const mustReserve = !this.#isReserved && this.#answers.needsReservation(this.#partBytes);
      if (!mustReserve || this.#reserve(this.#partBytes, true)) this.#finish(cursor);
    } catch (error) {
      this.#forget();
      this.#end.fail(error instanceof Error ? error : new Error(String(error)));
    }
  };

  /** The last slice needs no reservation of its own, unless it is most of the response. */
  get #isReserved(): boolean {
    return this.#hasStarted && this.#partBytes <= 2 * this.#reservedBytes;
  }

  /** @param bytes the memory of all slices so far. @returns false if the next one must wait. */
  #reserve(bytes: number, isComplete = false): boolean {
    const added = Math.max(0, bytes - this.#reservedBytes);
    this.#expectedRows ??= this.#source.countRows();
    const expectedBytes = isComplete ? 0 : (this.#partBytes * this.#expectedRows) / Math.max(1, this.#rows);
    const hasRoom = this.#reservation.grow(added, expectedBytes);
    this.#reservedBytes += added;
    if (!hasRoom && (isComplete || !this.#hasStarted)) {
      this.#drop();
      this.#reservation.wait();
    }
    this.#hasStarted = true;
    return hasRoom;
  }

  #drop(): void {
    this.#cursor?.close();
    this.#cursor = undefined;
    this.#parts.length = 0;
    this.#partBytes = 0;
    this.#rows = 0;
  }

  /** Releases the memory of a response that no client will receive. */
  #forget(): void {
    this.#drop();
    this.#reservation.close();
  }

  #finish(cursor: RangeCursor): void {
    const header = encodeResponseHeader(this.#headers.at(cursor.revision));
    const head = new Uint8Array(2 + header.length);
    head[0] = 0x0a;
    head[1] = header.length;
    head.set(header, 2);
    const tail: number[] = [];
    if (cursor.more) tail.push(0x18, 1);
    if (cursor.count > 0) {
      tail.push(0x20);
      pushVarint(tail, cursor.count);
    }
    this.#reservation.close();
    this.#call.keyCount = cursor.count;
    // The call forgets its request when it is answered.
    this.#end.done();
    this.#call.respond([head, ...this.#parts, Uint8Array.from(tail)], this.#isReserved);
  }
}
