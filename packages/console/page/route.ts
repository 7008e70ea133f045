/** The fragment of the URL names the screen, the folder with its page and filter, and the key. So links, reloads and Back work. */
import { useEffect, useState } from "preact/hooks";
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

export interface Route extends KeysRoute {
  readonly screen: string;
  /** The one lease that its screen shows. */
  readonly lease: string | undefined;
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
  const revision = Number(field("revision"));
  return {
    screen,
    lease: field("lease"),
    key,
    folder: folder === undefined ? folderOf(key) : percentDecoded(folder),
    filter: textOf(fromBase64(percentDecoded(field("filter") ?? ""))) ?? "",
    starts: (field("pages") ?? "").split(",").filter(Boolean).map(percentDecoded),
    revision: Number.isSafeInteger(revision) && revision > 0 ? revision : 0,
  };
}

/** Returns the route to the first page of a folder, without a filter. The open key stays. */
export const inFolder = (route: Pick<KeysRoute, "key" | "revision">, folder: string): KeysRoute => ({
  ...route,
  folder,
  filter: "",
  starts: [],
});

export function keysHref({ folder, filter, starts, key, revision }: KeysRoute): string {
  const fields = [
    key === undefined ? [] : `key=${percentEncoded(key)}`,
    revision === 0 ? [] : `revision=${revision}`,
    folder === folderOf(key) ? [] : `folder=${percentEncoded(folder)}`,
    filter === "" ? [] : `filter=${percentEncoded(encodeText(filter))}`,
    starts.length === 0 ? [] : `pages=${starts.map(percentEncoded).join()}`,
  ].flat();
  return fields.length === 0 ? "#keys" : `#keys?${fields.join("&")}`;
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

/** Changes the URL without a new entry in the history, so that Back does not take back single letters. */
export function replaceRoute(hash: string): void {
  shownHash = hash;
  history.replaceState(null, "", hash);
  dispatchEvent(new HashChangeEvent("hashchange"));
}

/** Only the root of the page calls this. */
export function useRoute(): Route {
  const [route, setRoute] = useState(() => routeOf(shownHash));
  useEffect(() => {
    addEventListener("click", (event) => {
      const href = (event.target as Element).closest("a[href^='#']")?.getAttribute("href");
      // With a modifier, the link opens in another tab.
      if (typeof href !== "string" || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
      event.preventDefault();
      navigate(href);
    });
    const onHashChange = (): void => {
      // Back cannot be cancelled, so a refusal restores the URL.
      if (!mayShow(location.hash)) return history.pushState(null, "", shownHash);
      shownHash = location.hash;
      setRoute(routeOf(shownHash));
    };
    addEventListener("hashchange", onHashChange);
    onHashChange();
  }, []);
  return route;
}
