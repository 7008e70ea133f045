/** The peer port of a machine that is not a member yet. It only proves that members can reach it. */
import { identityPath } from "../queries/identity-call.ts";
import { defaultLimits } from "../limits.ts";
import { listen, type Listening, type ListenOptions } from "./listener.ts";

/** Members that still call an earlier member at these URLs get the status 503, so they do not take it for etcd. */
export function listenAsApplicant(
  urls: readonly string[],
  token: string,
  options: Pick<ListenOptions, "clock" | "logger" | "tls">,
): Promise<Listening> {
  const body = JSON.stringify({ token });
  const handler: ListenOptions["handler"] = (request, response) => {
    request.resume();
    response.writeHead(request.url === identityPath ? 200 : 503, {
      "Content-Type": "application/json",
      Connection: "close",
    });
    response.end(request.url === identityPath ? body : "");
  };
  return listen(urls, { ...options, handler, limits: defaultLimits });
}
