import { AuthorsMethods, encodeAuthorsResponse, revisionsPerAuthorsRequestMax, Status } from "@quorate/api";
import type { CallContext, ServiceRoutes } from "../calls/context.ts";

/** `quoratepb.Authors`. */
export function registerAuthors(routes: ServiceRoutes, { member, headers }: CallContext): void {
  routes.unary(AuthorsMethods.find, ({ revisions }, call) => {
    if (revisions.length > revisionsPerAuthorsRequestMax)
      return call.fail(Status.invalidArgument, `a request can have at most ${revisionsPerAuthorsRequestMax} revisions`);
    call.respond(encodeAuthorsResponse({ header: headers.now(), ...member.findAuthors(revisions) }));
  });
}
