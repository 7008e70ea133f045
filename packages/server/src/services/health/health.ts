import { encodeHealthCheckResponse, HealthMethods, Status } from "@quorate/api";
import { once } from "node:events";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import type { Serving } from "./serving.ts";

/** `HealthCheckResponse.ServingStatus`. */
const ServingStatus = { serving: 1, notServing: 2, serviceUnknown: 3 } as const;

/** `grpc.health.v1.Health`. The server reports "serving" from its start, with or without a leader. */
export function registerHealth(routes: ServiceRoutes, { streams }: CallContext, serving: Serving): void {
  const status = (): number => (serving.isServing ? ServingStatus.serving : ServingStatus.notServing);
  routes.unary(HealthMethods.check, ({ service }, call) => {
    if (service === "") call.respond(encodeHealthCheckResponse({ status: status() }));
    else call.fail(Status.notFound, "unknown service");
  });
  routes.async(HealthMethods.list, () => Promise.resolve({ statuses: new Map([["", { status: status() }]]) }));
  routes.stream(HealthMethods.watch, (stream) =>
    streams.serve(stream, async ({ service }, signal) => {
      const tell = (): void =>
        void stream.write(
          encodeHealthCheckResponse({ status: service === "" ? status() : ServingStatus.serviceUnknown }),
        );
      tell();
      if (service === "") signal.addEventListener("abort", serving.watch(tell));
      await once(signal, "abort");
    }),
  );
}
