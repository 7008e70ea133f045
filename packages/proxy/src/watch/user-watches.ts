import type { StreamCall } from "@quorate/base";
import { mapKeyOf } from "@quorate/platform";
import type { Fields } from "@quorate/client";
import { credentialsOf, type ProxyContext } from "../context.ts";
import { Broadcasts } from "./broadcasts.ts";

interface User {
  readonly broadcasts: Broadcasts;
  /** Number of open streams. */
  streams: number;
}

/** The watches of each user. Users share no watch, because the cluster checks the permissions when it creates one. */
export class UserWatches {
  readonly #context: ProxyContext;
  readonly #users: Map<string, User> = new Map();

  constructor(context: ProxyContext) {
    this.#context = context;
  }

  /** Returns the watches for a stream, and a function to call when it has ended. */
  open(stream: StreamCall): { readonly broadcasts: Broadcasts; readonly release: () => void } {
    const credentials = credentialsOf(stream);
    const id = mapKeyOf(JSON.stringify(credentials));
    const user = this.#users.get(id) ?? this.#add(id, credentials);
    user.streams += 1;
    let isOpen = true;
    const release = (): void => {
      if (isOpen) user.streams -= 1;
      isOpen = false;
      if (user.streams === 0 && this.#users.get(id) === user) this.#users.delete(id);
    };
    return { broadcasts: user.broadcasts, release };
  }

  #add(id: string, credentials: Fields): User {
    const user = { broadcasts: new Broadcasts(this.#context, credentials), streams: 0 };
    this.#users.set(id, user);
    return user;
  }
}
