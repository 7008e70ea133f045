/** Sequences of requests to a new member: every method of the API, with pauses, cancellations and slow readers. */
import * as api from "@quorate/api";
import { concatBytes, SeededRandom, utf8Encode } from "@quorate/base";
import { ServedMember, type TestStream } from "@quorate/server/testing";
import type protobuf from "protobufjs";
import { InternalErrors } from "../engine/internal-errors.ts";
import { pick } from "../engine/mutate.ts";
import { methodOf, randomMessage } from "../engine/schema.ts";
import { changeSteps, encodeSteps, type Step, step, stepsOf } from "../engine/steps.ts";
import { Difference, type Target } from "../engine/target.ts";

const stepsMax = 60;
/** Small limits, so that short inputs reach fragments, snapshots and notifications of progress. */
const flags = ["--max-request-bytes=20000", "--snapshot-count=20", "--watch-progress-notify-interval=1s"];

const isMethods = ([name]: readonly [string, unknown]): boolean => name.endsWith("Methods");
const paths: readonly string[] = Object.entries(api)
  .filter(isMethods)
  .flatMap(([, ofService]) => Object.values(ofService as Record<string, string>))
  .toSorted();

/** The other kinds of steps are requests, in the order of `paths`. */
const Control = { settle: 0, wait: 1, cancel: 2, stopReading: 3, read: 4, halfClose: 5 } as const;
const controls = Object.keys(Control).length;
const kinds = controls + paths.length;
const kindOf = (path: string): number => controls + paths.indexOf(path);
const frequent = paths.filter((path) => /\.(KV|Watch|Lease|Lock|Election)\//.test(path));

function request(path: string, random: SeededRandom): Step {
  return { kind: kindOf(path), data: randomMessage(methodOf(path).resolvedRequestType as protobuf.Type, random) };
}

function randomStep(random: SeededRandom): Step {
  if (random.below(3) > 0) return request(pick(random.below(3) === 0 ? paths : frequent, random), random);
  return { kind: random.below(1 + random.below(controls)), data: Uint8Array.of(random.below(256)) };
}

/** The calls of one input. */
class Clients {
  readonly #served: ServedMember;
  readonly #calls: { cancel(): void }[] = [];
  /** The newest stream of each method. */
  readonly #streams: Map<string, TestStream> = new Map();

  constructor(served: ServedMember) {
    this.#served = served;
  }

  async perform({ kind, data }: Step): Promise<void> {
    const { clock } = this.#served;
    const number = data[0] ?? 0;
    const [path = "", stream] = [...this.#streams][number % this.#streams.size] ?? [];
    if (kind >= controls) this.#send(paths[kind - controls] as string, data);
    else if (kind === Control.settle) await clock.settle();
    else if (kind === Control.wait) await clock.advance(number * 15);
    else if (kind === Control.cancel) this.#calls.splice(number % this.#calls.length, 1)[0]?.cancel();
    else if (stream === undefined) return;
    else if (kind === Control.stopReading) stream.reads = false;
    else if (kind === Control.read) stream.drain();
    else if (methodOf(path).requestStream === true) {
      this.#streams.delete(path);
      stream.halfClose();
    }
  }

  cancelAll(): void {
    for (const call of this.#calls.splice(0)) call.cancel();
  }

  #send(path: string, message: Uint8Array): void {
    const { requestStream, responseStream } = methodOf(path);
    if (responseStream !== true) {
      this.#calls.push(this.#served.begin(path, message));
      return;
    }
    if (!this.#served.hasStream(path)) return;
    const known = requestStream === true ? this.#streams.get(path) : undefined;
    const stream = known === undefined || known.failure !== undefined ? this.#open(path) : known;
    if (!stream.isPaused) stream.send(message);
    if (requestStream !== true) stream.halfClose();
  }

  #open(path: string): TestStream {
    const stream = this.#served.stream(path);
    this.#streams.set(path, stream);
    const cancel = (): void => {
      if (this.#streams.get(path) === stream) this.#streams.delete(path);
      if (stream.failure === undefined && !stream.isEnded) stream.cancel();
    };
    this.#calls.push({ cancel });
    return stream;
  }
}

/** After the clients have left, the member must still write, unless a client has raised an alarm or added a voter. */
async function expectServing(served: ServedMember): Promise<void> {
  const { stateMachine } = served.member;
  const put = api.encodePutRequest({ key: utf8Encode("last") });
  const failure = await served.call(api.KVMethods.put, put).then(() => undefined, String);
  const voters = stateMachine.membership.list().filter(({ isLearner }) => !isLearner).length;
  if (failure !== undefined && stateMachine.alarms.size === 0 && voters === 1) {
    throw new Difference(`the member no longer writes: ${failure}`);
  }
}

export const services: Target = {
  name: "services",
  seeds: () => {
    const random = new SeededRandom(1);
    const start = [1, 2].flatMap((id) => [
      step(kindOf(api.LeaseMethods.leaseGrant), Uint8Array.of(8, 3 * id, 16, id)),
      step(kindOf(api.KVMethods.put), api.encodePutRequest({ key: Uint8Array.of(96 + id) })),
      step(Control.wait, Uint8Array.of(1)),
    ]);
    return paths.map((path) => concatBytes([...start, encodeSteps([request(path, random), request(path, random)])]));
  },
  mutate: (input, random) => {
    if (random.below(3) === 0) return changeSteps(input, random, kinds);
    const steps = stepsOf(input, kinds);
    const added = Array.from({ length: 1 + random.below(8) }, () => randomStep(random));
    return encodeSteps(steps.toSpliced(random.below(steps.length + 1), random.below(2), ...added).slice(0, stepsMax));
  },
  microsecondsPerByte: 40,
  run: async (input) => {
    const errors = new InternalErrors();
    const served = await ServedMember.start(flags, errors);
    const clients = new Clients(served);
    for (const one of stepsOf(input, kinds).slice(0, stepsMax)) await clients.perform(one);
    await served.clock.advance(100);
    clients.cancelAll();
    await expectServing(served);
    errors.expectNone();
    served.member.abandon();
  },
};
