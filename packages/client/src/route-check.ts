import type { MemberListResponse } from "@quorate/api";
import type { Endpoint } from "./endpoint.ts";
import { type AskStore, advertisesCalled, findRoute, type MemberRoute, progressOf } from "./same-store.ts";

/**
 * Keeps the route from one address of a lasting client to the members (see `same-store.ts`).
 *
 * Two new stores can have equal states, and differ only after the next write. So the route is direct only after two
 * matches at different states. Two equal results end the questions, until the members change.
 */
export class RouteCheck {
  readonly #called: Endpoint;
  readonly #ask: AskStore;
  #route: MemberRoute = "unknown";
  #last: { readonly route: MemberRoute; readonly progress: string } | undefined;
  /** The members for which two results were equal. */
  #settledFor: string | undefined;
  #checking: Promise<void> | undefined;

  constructor(called: Endpoint, ask: AskStore) {
    this.#called = called;
    this.#ask = ask;
  }

  /** Returns the route to the members of a list that this address has told. */
  async routeTo({ header, members }: MemberListResponse): Promise<MemberRoute> {
    const answering = members.find(({ id }) => id === header?.memberId);
    if (advertisesCalled(answering, this.#called)) this.#route = "direct";
    else if (answering !== undefined && members.length > 1) {
      await (this.#checking ??= this.#check(members).finally(() => {
        this.#checking = undefined;
      }));
    }
    return this.#route;
  }

  async #check(members: MemberListResponse["members"]): Promise<void> {
    const listed = members.flatMap(({ clientUrls }) => clientUrls).join();
    if (listed === this.#settledFor) return;
    const before = await this.#ask(this.#called);
    const progress = before && progressOf(before).join();
    if (before === undefined || progress === undefined || progress === this.#last?.progress) return;
    const route = await findRoute(this.#ask, this.#called, before, members);
    const isRepeated = route === this.#last?.route;
    if (route === "twin" || (route === "direct" && isRepeated)) this.#route = route;
    this.#settledFor = isRepeated ? listed : undefined;
    this.#last = { route, progress };
  }
}
