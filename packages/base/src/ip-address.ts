/** Tells whether `host` is an IPv4 or IPv6 address without a zone. */
export function isIpAddress(host: string): boolean {
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(host)) {
    return host.split(".").every((part) => Number(part) <= 255 && String(Number(part)) === part);
  }
  if (!/^[0-9a-fA-F:.]+$/.test(host) || !host.includes(":")) return false;
  const v4 = /:(\d{1,3}(\.\d{1,3}){3})$/.exec(host);
  if (v4 !== null) {
    return isIpAddress(v4[1] as string) && isIpAddress(`${host.slice(0, v4.index)}:0:0`);
  }
  const halves = host.split("::");
  if (halves.length > 2 || host.includes(".")) return false;
  const groups = halves.flatMap((half) => (half === "" ? [] : half.split(":")));
  if (!groups.every((group) => /^[0-9a-fA-F]{1,4}$/.test(group))) return false;
  return halves.length === 2 ? groups.length <= 7 : groups.length === 8;
}
