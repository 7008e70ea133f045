// Generated from proto/trust.proto by `npm run gen`. Do not edit.
import { type Reader, startReader, startWriter, type Writer } from "../wire.ts";

/** `quoratepb.ClientTrustRequest` */
export interface ClientTrustRequest {
}

/** Returns a `ClientTrustRequest` with every field at its default. */
export function newClientTrustRequest(): ClientTrustRequest {
  return {};
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClientTrustRequest(_w: Writer, _m: Partial<ClientTrustRequest>): void {
}

/** Returns the encoded message in a new buffer. */
export function encodeClientTrustRequest(m: Partial<ClientTrustRequest>): Uint8Array {
  const w = startWriter();
  writeClientTrustRequest(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readClientTrustRequest(r: Reader, end: number): ClientTrustRequest {
  const m = newClientTrustRequest();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    r.skip(tag);
    fields += 1;
    if (fields > 0) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeClientTrustRequest(bytes: Uint8Array): ClientTrustRequest {
  const r = startReader(bytes);
  try {
    return readClientTrustRequest(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.ClientTrustResponse` */
export interface ClientTrustResponse {
  cas: ClientCa[];
  revocations: ClientRevocation[];
}

/** Returns a `ClientTrustResponse` with every field at its default. */
export function newClientTrustResponse(): ClientTrustResponse {
  return {
    cas: [],
    revocations: [],
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClientTrustResponse(w: Writer, m: Partial<ClientTrustResponse>): void {
  if (m.revocations !== undefined) {
    for (let i = m.revocations.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeClientRevocation(w, m.revocations[i] as ClientRevocation);
      w.uvarint(end - w.mark());
      w.uvarint(18);
    }
  }
  if (m.cas !== undefined) {
    for (let i = m.cas.length - 1; i >= 0; i--) {
      const end = w.mark();
      writeClientCa(w, m.cas[i] as ClientCa);
      w.uvarint(end - w.mark());
      w.uvarint(10);
    }
  }
}

/** Returns the encoded message in a new buffer. */
export function encodeClientTrustResponse(m: Partial<ClientTrustResponse>): Uint8Array {
  const w = startWriter();
  writeClientTrustResponse(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readClientTrustResponse(r: Reader, end: number): ClientTrustResponse {
  const m = newClientTrustResponse();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.cas.push(readClientCa(r, r.lengthEnd()));
        continue;
      case 18:
        m.revocations.push(readClientRevocation(r, r.lengthEnd()));
        continue;
      default:
        r.skipUnknown(tag, [1, 2]);
    }
    fields += 1;
    if (fields > 0) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeClientTrustResponse(bytes: Uint8Array): ClientTrustResponse {
  const r = startReader(bytes);
  try {
    return readClientTrustResponse(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.ClientCa` */
export interface ClientCa {
  generation: number;
  certificate: string;
}

/** Returns a `ClientCa` with every field at its default. */
export function newClientCa(): ClientCa {
  return {
    generation: 0,
    certificate: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClientCa(w: Writer, m: Partial<ClientCa>): void {
  w.stringField(18, m.certificate);
  w.numberField(8, m.generation);
}

/** Returns the encoded message in a new buffer. */
export function encodeClientCa(m: Partial<ClientCa>): Uint8Array {
  const w = startWriter();
  writeClientCa(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readClientCa(r: Reader, end: number): ClientCa {
  const m = newClientCa();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 8:
        m.generation = r.uint32();
        break;
      case 18:
        m.certificate = r.string();
        break;
      default:
        r.skipUnknown(tag, [1, 2]);
    }
    fields += 1;
    if (fields > 2) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeClientCa(bytes: Uint8Array): ClientCa {
  const r = startReader(bytes);
  try {
    return readClientCa(r, bytes.length);
  } finally {
    r.release();
  }
}

/** `quoratepb.ClientRevocation` */
export interface ClientRevocation {
  id: string;
  userHash: string;
}

/** Returns a `ClientRevocation` with every field at its default. */
export function newClientRevocation(): ClientRevocation {
  return {
    id: "",
    userHash: "",
  };
}

/** Writes the fields of `m` before the bytes that `w` already contains. */
export function writeClientRevocation(w: Writer, m: Partial<ClientRevocation>): void {
  w.stringField(18, m.userHash);
  w.stringField(10, m.id);
}

/** Returns the encoded message in a new buffer. */
export function encodeClientRevocation(m: Partial<ClientRevocation>): Uint8Array {
  const w = startWriter();
  writeClientRevocation(w, m);
  return w.finish();
}

/** Reads the fields up to `end`. Byte fields alias the reader's buffer. */
export function readClientRevocation(r: Reader, end: number): ClientRevocation {
  const m = newClientRevocation();
  let fields = 0;
  while (r.at < end) {
    const tag = r.tag(end);
    switch (tag) {
      case 10:
        m.id = r.string();
        break;
      case 18:
        m.userHash = r.string();
        break;
      default:
        r.skipUnknown(tag, [1, 2]);
    }
    fields += 1;
    if (fields > 2) r.countExtraField();
  }
  r.expectEnd(end);
  return m;
}

/** Decodes a message. Byte fields alias `bytes`. @throws ProtoError if the input is malformed. */
export function decodeClientRevocation(bytes: Uint8Array): ClientRevocation {
  const r = startReader(bytes);
  try {
    return readClientRevocation(r, bytes.length);
  } finally {
    r.release();
  }
}

/** Full method names of `quoratepb.Trust`. */
export const TrustMethods = {
  clients: "/quoratepb.Trust/Clients",
} as const;
