/** Keeps only the reason of an OpenSSL error. The rest is names of functions and source files. */
export function withoutOpensslPrefix(text: string): string {
  const words = /:error:[0-9A-F]{8}:[^:]*:[^:]*:([^:]+):/.exec(text)?.[1];
  return words === undefined ? text : `tls: ${words}`;
}
