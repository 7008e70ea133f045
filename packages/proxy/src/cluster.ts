import { ClusterMethods, encodeMemberListResponse, newMember } from "@quorate/api";
import { failCall } from "@quorate/calls";
import { hostName } from "@quorate/platform";
import type { ProxyContext, ProxyRoutes } from "./context.ts";
import { forward } from "./forward.ts";
import type { RegisteredProxy, ProxyRegistration } from "./registration.ts";

/**
 * `etcdserverpb.Cluster`. Clients that follow the member list must stay with the proxies, so it contains them instead of
 * the members.
 *
 * @param address the address for clients. Empty: the list contains the members.
 */
export function registerProxyCluster(
  routes: ProxyRoutes,
  context: ProxyContext,
  { address, registration }: { readonly address: string; readonly registration: ProxyRegistration | undefined },
): void {
  const answer = (proxies: readonly RegisteredProxy[]): Uint8Array => {
    const members = proxies.map((proxy) => ({ ...newMember(), name: proxy.name, clientUrls: [proxy.address] }));
    return encodeMemberListResponse({ members });
  };
  routes.rawUnary(ClusterMethods.memberList, (call) => {
    if (registration !== undefined) {
      registration.list().then(
        (proxies) => call.respond(answer(proxies)),
        (error: unknown) => failCall(context, call, error),
      );
    } else if (address !== "") call.respond(answer([{ name: hostName(), address }]));
    else forward(context, call, { repeat: "read" });
  });
}
