/** Sends a request that only Quorate knows, and only root may make, to each member on a connection of its own. */
import { KvError, type MemberHealth, type ResponseHeader } from "@quorate/api";
import { errorText } from "@quorate/base";
import { Caller, type CallerOptions, Client, isUnsupported, parseEndpoint } from "@quorate/client";

/** Every member would refuse this user. */
const denials: ReadonlySet<string> = new Set(["permissionDenied", "userEmpty", "userNotFound", "authFailed"]);

export const isDenial = (error: unknown): boolean => error instanceof KvError && denials.has(error.code);

export interface MemberRequest<Response> {
  readonly send: (caller: Caller) => Promise<Response>;
  /** The reason for a member that does not know the method. */
  readonly unsupported: string;
  readonly signal?: AbortSignal | undefined;
}

type WithHeader = { readonly header: ResponseHeader | undefined };

/** Returns the response of whichever member is at `options.endpoints`, or why it is missing. @throws KvError for a denial. */
export async function askEndpoints<Response>(
  options: CallerOptions,
  { send, unsupported }: MemberRequest<Response>,
): Promise<Response | string> {
  let caller: Caller | undefined;
  try {
    caller = new Caller({ ...options, followMembers: false });
    return await send(caller);
  } catch (error) {
    if (isDenial(error)) throw error;
    return isUnsupported(error) ? unsupported : `${options.endpoints.join()}: ${errorText(error)}`;
  } finally {
    await caller?.close();
  }
}

/** Tells whether the credentials of a client stay protected at this advertised URL. */
export function mayConnect(url: string, { endpoints, tls, user, metadata }: CallerOptions): boolean {
  if (user === undefined && metadata === undefined) return true;
  const given = endpoints.map((text) => parseEndpoint(text, tls !== undefined));
  return !/^http:/i.test(url) || given.some((endpoint) => !endpoint.tls);
}

/**
 * Returns the response of one member, or why it is missing. The given endpoints count too, because this machine may not
 * reach the advertised URLs.
 *
 * @param ownUrls the result of `findUsableUrls`.
 * @throws KvError for a denial.
 */
export async function askMember<Response extends WithHeader>(
  { id, clientUrls }: MemberHealth,
  ownUrls: ReadonlySet<string>,
  options: CallerOptions,
  request: MemberRequest<Response>,
): Promise<Response | string> {
  if (clientUrls.length === 0) return "it has not started";
  const askAt = (endpoints: readonly string[]): Promise<Response | string> => {
    // An address can lead to another member, for example that of a proxy.
    const another = `another member answers at ${endpoints.join()}`;
    const send = async (caller: Caller): Promise<Response | string> => {
      if ((await new Client(caller).status({ signal: request.signal })).header?.memberId !== id) return another;
      const response = await request.send(caller);
      return response.header?.memberId === id ? response : another;
    };
    return askEndpoints({ ...options, endpoints }, { ...request, send });
  };
  const secure = clientUrls.filter((url) => mayConnect(url, options));
  const usable = secure.filter((url) => ownUrls.has(url));
  const lack = secure.length === 0 ? "it advertises no URL with TLS" : `${secure.join()} may lead to another store`;
  const advertised = usable.length === 0 ? lack : await askAt(usable);
  if (typeof advertised !== "string") return advertised;
  const others = options.endpoints.filter((endpoint) => !usable.some((url) => url.endsWith(endpoint)));
  const given = await Promise.all(others.map((endpoint) => askAt([endpoint])));
  return given.find((result) => typeof result !== "string") ?? advertised;
}
