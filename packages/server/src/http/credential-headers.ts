/**
 * Browsers send `Origin` with each POST and each WebSocket, and `Sec-Fetch-Site` with other requests. A page can remove
 * neither. `Sec-Fetch-Mode` is no sign of a page, because Node's `fetch` sends it too.
 */
export const pageHeaders: readonly string[] = ["origin", "sec-fetch-site"];

/** Tells whether an HTTP request must pass this header on as metadata, because it decides who the user is. */
export const isCredentialHeader = (name: string): boolean => name === "authorization" || pageHeaders.includes(name);
