/**
 * Decodes a text file: UTF-8, or UTF-16 with a byte order mark, which Windows PowerShell writes. The result has no byte
 * order mark.
 */
export function decodeText(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const units = buffer.subarray(2, buffer.length - (buffer.length % 2));
  if (buffer[0] === 0xff && buffer[1] === 0xfe) return units.toString("utf16le");
  if (buffer[0] === 0xfe && buffer[1] === 0xff) return Buffer.from(units).swap16().toString("utf16le");
  return buffer.toString("utf8").replace(/^\ufeff/, "");
}
