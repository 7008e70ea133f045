import { encodeClientTrustResponse, TrustMethods } from "@quorate/api";
import type { KeyRing } from "@quorate/platform/cluster-key";
import type { ServiceRoutes } from "../calls/context.ts";

/** `quoratepb.Trust`. A proxy may have no user, but with a cluster key each caller has shown a certificate. */
export function registerTrust(routes: ServiceRoutes, ring: KeyRing | undefined): void {
  routes.unary(TrustMethods.clients, (_request, call) =>
    call.respond(encodeClientTrustResponse(ring?.toldTrust() ?? {})),
  );
}
