/** Status codes for errors of HTTP, and the encoding of status messages (gRPC over HTTP/2, "Responses"). */
import { Status, utf8Decode, utf8Encode } from "@quorate/base";

/** Longer texts are cut. They can quote the path of a request. */
const encodedMax = 4096;

/** Encodes `text` as UTF-8, with percent-encoding for the percent sign and for all bytes outside printable ASCII. */
export function encodeGrpcMessage(text: string): string {
  if (/^[ -$&-~]*$/.test(text)) return text;
  let encoded = "";
  for (const byte of utf8Encode(text.slice(0, encodedMax))) {
    if (byte >= 0x20 && byte <= 0x7e && byte !== 0x25) encoded += String.fromCharCode(byte);
    else encoded += `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }
  return encoded;
}

/** Reverses `encodeGrpcMessage`. A percent sign without two hexadecimal digits stays as it is. */
export function decodeGrpcMessage(value: string): string {
  if (!value.includes("%")) return value;
  const bytes: number[] = [];
  for (let i = 0; i < value.length; i++) {
    const digits = value.slice(i + 1, i + 3);
    if (value.charCodeAt(i) === 0x25 && /^[0-9a-fA-F]{2}$/.test(digits)) {
      bytes.push(Number.parseInt(digits, 16));
      i += 2;
    } else {
      bytes.push(value.charCodeAt(i) & 0xff);
    }
  }
  return utf8Decode(Uint8Array.from(bytes));
}

/** Converts an HTTP status to a gRPC code (gRPC's "HTTP to gRPC Status Code Mapping"). */
export function codeOfHttpStatus(status: number): number {
  switch (status) {
    case 400:
      return Status.internal;
    case 401:
      return Status.unauthenticated;
    case 403:
      return Status.permissionDenied;
    case 404:
      return Status.unimplemented;
    case 429:
    case 502:
    case 503:
    case 504:
      return Status.unavailable;
    default:
      return Status.unknown;
  }
}

/** Converts the error code of RST_STREAM to a gRPC code (gRPC's "HTTP2 Error Codes"). */
export function codeOfReset(http2Code: number): number {
  switch (http2Code) {
    case 7:
      return Status.unavailable;
    case 8:
      return Status.canceled;
    case 11:
      return Status.resourceExhausted;
    case 12:
      return Status.permissionDenied;
    default:
      return Status.internal;
  }
}
