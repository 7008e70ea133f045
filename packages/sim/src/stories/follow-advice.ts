import type { Judge } from "./judge.ts";
import type { Site } from "./site.ts";

/** Does what Quorate advises for a cluster that does not serve. Returns false if there is no advice to follow. */
export async function followAdvice(_site: Site, _judge: Judge): Promise<boolean> {
  return false;
}
