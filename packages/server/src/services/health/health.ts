import {
  decodeHealthCheckRequest,
  encodeHealthCheckResponse,
  encodeHealthListResponse,
  type HealthCheckRequest,
  HealthMethods,
  Status,
} from "@quorate/api";
import {
  type CallContext,
  failCall,
  frontRefusal,
  type Methods,
  streamRefusal,
  takeOneRequest,
  unaryAsync,
} from "../../calls/calls.ts";
import type { OpenStreams } from "../../calls/open-streams.ts";
import type { Serving } from "./serving.ts";

/** `HealthCheckResponse.ServingStatus`. */
const ServingStatus = { serving: 1, notServing: 2, serviceUnknown: 3 } as const;

/** `grpc.health.v1.Health`. The server reports "serving" from its start, with or without a leader. */
export function registerHealth(server: Methods, context: CallContext, serving: Serving, streams: OpenStreams): void {
  const status = (): number => (serving.isServing ? ServingStatus.serving : ServingStatus.notServing);
  server.unary(HealthMethods.check, (call) => {
    try {
      const refusal = frontRefusal(context, call);
      if (refusal !== undefined) throw refusal;
      const { service } = decodeHealthCheckRequest(call.message);
      if (service === "") call.respond(encodeHealthCheckResponse({ status: status() }));
      else call.fail(Status.notFound, "unknown service");
    } catch (error) {
      failCall(context, call, error);
    }
  });
  server.stream(HealthMethods.watch, (stream) => {
    const refusal = streamRefusal(context, stream);
    if (refusal !== undefined) {
      failCall(context, stream, refusal);
      return;
    }
    let unwatch = (): void => undefined;
    const watch = ({ service }: HealthCheckRequest): void => {
      if (service !== "") {
        stream.write(encodeHealthCheckResponse({ status: ServingStatus.serviceUnknown }));
        return;
      }
      const tell = (): void => {
        stream.write(encodeHealthCheckResponse({ status: status() }));
      };
      tell();
      unwatch = serving.watch(tell);
    };
    const close = (): void => {
      streams.remove(stream);
      unwatch();
    };
    takeOneRequest(context, stream, decodeHealthCheckRequest, watch, close);
    stream.onCancel(() => {
      close();
      stream.end();
    });
    streams.add(stream, (error) => {
      unwatch();
      failCall(context, stream, error);
    });
  });
  unaryAsync(
    server,
    context,
    HealthMethods.list,
    () => undefined,
    async () => {
      await Promise.resolve();
      return encodeHealthListResponse({ statuses: new Map([["", { status: status() }]]) });
    },
  );
}
