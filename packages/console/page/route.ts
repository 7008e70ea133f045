/** The fragment of the URL names the screen, its open pages, the folder with its filter, and the key. So links, reloads and Back work. */
import { useEffect, useState } from "preact/hooks";
import type { PageNumbers } from "../src/messages.ts";
import { encodeText, fromBase64, textOf, toBase64 } from "./bytes.ts";

/** `folder`, `starts` and `key` are base64. */
export interface KeysRoute {
  readonly folder: string;
  readonly filter: string;
  /** Where each page from the second to the open one begins, without the name of the folder. */
  readonly starts: readonly string[];
  readonly key: string | undefined;
  /** 0 for the current value. */
  readonly revision: number;
}

export interface LeasesRoute {
  /** The one lease that its screen shows. */
  readonly lease: string | undefined;
  readonly pages: PageNumbers;
}

export interface Route extends KeysRoute, LeasesRoute {
  readonly screen: string;
}

/** Keys are bytes, and `encodeURIComponent` takes only text. */
const percentEncoded = (base64: string): string =>
  atob(base64).replaceAll(/[^\w/.~:@-]/g, (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);

/** Browsers encode all characters above ASCII in a fragment. */
const percentDecoded = (text: string): string =>
  btoa(text.replaceAll(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))));

function folderOf(key = ""): string {
  const bytes = fromBase64(key);
  return toBase64(bytes.subarray(0, bytes.lastIndexOf(0x2f) + 1));
}

function routeOf(hash: string): Route {
  const [, screen = "", query = ""] = /^#([^?]*)\??(.*)$/.exec(hash) ?? [];
  const field = (name: string): string | undefined =>
    query
      .split("&")
      .find((pair) => pair.startsWith(`${name}=`))
      ?.slice(name.length + 1);
  const key = percentDecoded(field("key") ?? "") || undefined;
  const folder = field("folder");
  const positive = (name: string): number | undefined => {
    const number = Number(field(name));
    return Number.isSafeInteger(number) && number > 0 ? number : undefined;
  };
  return {
    screen,
    lease: field("lease"),
    pages: { leases: positive("page") ?? 1, locks: positive("lockPage") ?? 1 },
    key,
    folder: folder === undefined ? folderOf(key) : percentDecoded(folder),
    filter: textOf(fromBase64(percentDecoded(field("filter") ?? ""))) ?? "",
    starts: (field("pages") ?? "").split(",").filter(Boolean).map(percentDecoded),
    revision: positive("revision") ?? 0,
  };
}

/** Returns the route to the first page of a folder, without a filter. The open key stays. */
export const inFolder = (route: Pick<KeysRoute, "key" | "revision">, folder: string): KeysRoute => ({
  ...route,
  folder,
  filter: "",
  starts: [],
});

const hrefOf = (screen: string, fields: readonly string[]): string =>
  fields.length === 0 ? `#${screen}` : `#${screen}?${fields.join("&")}`;

export function keysHref({ folder, filter, starts, key, revision }: KeysRoute): string {
  const fields = [
    key === undefined ? [] : `key=${percentEncoded(key)}`,
    revision === 0 ? [] : `revision=${revision}`,
    folder === folderOf(key) ? [] : `folder=${percentEncoded(folder)}`,
    filter === "" ? [] : `filter=${percentEncoded(encodeText(filter))}`,
    starts.length === 0 ? [] : `pages=${starts.map(percentEncoded).join()}`,
  ].flat();
  return hrefOf("keys", fields);
}

export function leasesHref({ lease, pages = { leases: 1, locks: 1 } }: Partial<LeasesRoute>): string {
  const fields = [
    lease === undefined ? [] : `lease=${lease}`,
    pages.leases === 1 ? [] : `page=${pages.leases}`,
    pages.locks === 1 ? [] : `lockPage=${pages.locks}`,
  ].flat();
  return hrefOf("leases", fields);
}

let hasDraft = false;
let shownHash = location.hash;

/** While `isUnsaved` is true, the page asks before it drops the calling editor. */
export function useDraftGuard(isUnsaved: boolean): void {
  useEffect(() => {
    if (!isUnsaved) return undefined;
    const ask = (event: Event): void => event.preventDefault();
    hasDraft = true;
    addEventListener("beforeunload", ask);
    return () => {
      hasDraft = false;
      removeEventListener("beforeunload", ask);
    };
  }, [isUnsaved]);
}

export const mayDiscardDraft = (): boolean => !hasDraft || confirm("Your changes are not saved. Discard them?");

/** Another folder keeps the editor open. */
function mayShow(hash: string): boolean {
  const from = routeOf(shownHash);
  const to = routeOf(hash);
  return (from.screen === to.screen && from.key === to.key && from.revision === to.revision) || mayDiscardDraft();
}

/** Asks before the browser adds an entry to its history. */
export function navigate(hash: string): void {
  if (!mayShow(hash)) return;
  shownHash = hash;
  location.hash = hash;
}

/** Changes the URL without a new entry in the history, so that Back skips single letters and pages that are gone. */
export function replaceRoute(hash: string): void {
  shownHash = hash;
  history.replaceState(null, "", hash);
  dispatchEvent(new HashChangeEvent("hashchange"));
}

/** Only the root of the page calls this. @returns also the number of the user's moves, without `replaceRoute`. */
export function useRoute(): [route: Route, moves: number] {
  const [route, setRoute] = useState(() => routeOf(shownHash));
  const [moves, setMoves] = useState(0);
  useEffect(() => {
    addEventListener("click", (event) => {
      const href = (event.target as Element).closest("a[href^='#']")?.getAttribute("href");
      // With a modifier, the link opens in another tab.
      if (typeof href !== "string" || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
      event.preventDefault();
      navigate(href);
    });
    const onHashChange = (event?: Event): void => {
      // Back cannot be cancelled, so a refusal restores the URL.
      if (!mayShow(location.hash)) return history.pushState(null, "", shownHash);
      shownHash = location.hash;
      setRoute(routeOf(shownHash));
      if (event?.isTrusted === true) setMoves((old) => old + 1);
    };
    addEventListener("hashchange", onHashChange);
    onHashChange();
  }, []);
  return [route, moves];
}
