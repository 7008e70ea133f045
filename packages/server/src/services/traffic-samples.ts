import {
  encodeTrafficResponse,
  KvError,
  sampleMsMax,
  Status,
  TrafficMethods,
  type TrafficResponse,
} from "@quorate/api";
import type { Call } from "@quorate/base";
import { failCall, signalOf } from "@quorate/calls";
import { refuse } from "../auth/users.ts";
import type { CallContext, ServiceRoutes } from "../calls/context.ts";
import { TrafficSample } from "../traffic/sample.ts";

/** Each running sample adds work to every call. */
const samplesMax = 8;

async function takeSample(context: CallContext, call: Call, durationMs: number): Promise<TrafficResponse> {
  const { traffic, clock, scheduler, streams, headers } = context;
  const signal = signalOf(call);
  const judge = context.access.judgeOf(call);
  const sample = new TrafficSample();
  const ends: (() => void)[] = [];
  traffic.samples.add(sample);
  try {
    await new Promise<void>((resolve, reject) => {
      const timer = clock.startTimer(durationMs, resolve);
      const stop = (): void => reject(new KvError("stopped"));
      ends.push(() => timer.cancel(), streams.onClose(stop));
      signal.addEventListener("abort", stop);
    });
  } finally {
    traffic.samples.delete(sample);
    for (const end of ends) end();
  }
  await scheduler.samples.run(traffic.countWatches(sample));
  // The sample names keys that were written after the call was admitted.
  refuse(judge((auth, who) => auth.checkAdmin(who)));
  return { header: headers.now(), ...sample.toResponse() };
}

/** `quoratepb.Traffic`. It uses neither the log nor a queue of other calls, so it also answers under overload. */
export function registerTraffic(routes: ServiceRoutes, context: CallContext): void {
  let running = 0;
  routes.unary(TrafficMethods.sample, ({ durationMs }, call) => {
    if (durationMs < 1 || durationMs > sampleMsMax)
      return call.fail(Status.invalidArgument, `duration_ms must be from 1 to ${sampleMsMax}`);
    if (running >= samplesMax)
      throw new KvError("tooManyRequests", {
        explanation: `This member takes ${samplesMax} samples already. Try again later.`,
      });
    running += 1;
    takeSample(context, call, durationMs)
      .finally(() => (running -= 1))
      .then((response) => call.respond(encodeTrafficResponse(response)))
      .catch((error: unknown) => failCall(context, call, error));
  });
}
