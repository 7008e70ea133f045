/**
 * Browsers send `Origin` with each POST and each WebSocket, and `Sec-Fetch-Site` with other requests. A page can remove
 * neither. `Sec-Fetch-Mode` is no sign of a page, because Node's `fetch` sends it too.
 */
const pageHeaders: readonly string[] = ["origin", "sec-fetch-site"];

/** A browser's origin has a scheme, or is `null`. */
export const isPageOrigin = (origin: string): boolean => !/^[^:]+$/.test(origin) || /\bnull\b/i.test(origin);

/** Returns the header by which a request may come from a web page. */
export function pageHeaderIn(metadata: { get(name: string): string | undefined }): string | undefined {
  return pageHeaders.find((name) => {
    const value = metadata.get(name);
    return value !== undefined && (name !== "origin" || isPageOrigin(value));
  });
}

/** Tells whether an HTTP request must pass this header on as metadata, because it decides who the user is. */
export const isCredentialHeader = (name: string): boolean => name === "authorization" || pageHeaders.includes(name);
