/**
 * Reads a few fields of the objects that an API server of Kubernetes stores.
 *
 * ```
 * built-in kinds    | k8s\0 | protobuf: 1 the kind, 2 the object |
 * custom resources  | JSON |
 * encrypted         | k8s:enc:PROVIDER:…
 * ```
 *
 * Each other value has an *unknown format*. An API server can also store CBOR or YAML, and can compress its objects.
 */
import { ProtoError, Reader, Writer } from "@quorate/api";
import { bytesOfText, concatBytes, textOfBytes } from "@quorate/base";
import { toBuffer } from "../quoting.ts";
import { isObjectKey } from "./key-shapes.ts";

/** The way to a field. Each step has its name in JSON, and its number in protobuf. */
type Path = Readonly<Record<string, number>>;

const paths = {
  uid: { metadata: 1, uid: 5 },
  deletionMark: { metadata: 1, deletionTimestamp: 9 },
  ownerUids: { metadata: 1, ownerReferences: 13, uid: 4 },
  ownerNames: { metadata: 1, ownerReferences: 13, name: 3 },
  managers: { metadata: 1, managedFields: 17 },
  // Of a Service.
  serviceType: { spec: 2, type: 4 },
  clusterIps: { spec: 2, clusterIPs: 18 },
  nodePorts: { spec: 2, ports: 1, nodePort: 5 },
  healthPort: { spec: 2, healthCheckNodePort: 12 },
  // Of a PersistentVolumeClaim.
  volume: { spec: 2, volumeName: 3 },
  // Of an IPAddress.
  parentNamespace: { spec: 2, parentRef: 1, namespace: 3 },
  parentName: { spec: 2, parentRef: 1, name: 4 },
  // Of a PersistentVolume.
  claimNamespace: { spec: 2, claimRef: 4, namespace: 2 },
  claimName: { spec: 2, claimRef: 4, name: 3 },
  claimUid: { spec: 2, claimRef: 4, uid: 4 },
  reclaimPolicy: { spec: 2, persistentVolumeReclaimPolicy: 5 },
  // Of a Secret, a custom resource, its definition, and a RangeAllocation.
  secretType: { type: 3 },
  apiVersion: { apiVersion: 0 },
  versions: { spec: 2, versions: 7, name: 1 },
  range: { range: 2 },
} as const;

const protobufStart = "k8s\0";
const storedMarkPath: Path = { raw: 2, ...paths.deletionMark };
const wireType = { varint: 0, lengthDelimited: 2 } as const;

function addProtobufFields(message: Uint8Array, number: number, found: unknown[]): void {
  const reader = new Reader(message);
  try {
    while (reader.at < message.length) {
      const tag = reader.tag(message.length);
      if (tag === number * 8 + wireType.varint) found.push(reader.uint32());
      else if (tag === number * 8 + wireType.lengthDelimited) {
        const end = reader.lengthEnd();
        found.push(message.subarray(reader.at, end));
        reader.at = end;
      } else reader.skip(tag);
    }
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
  }
}

/** Returns all values at a path. @param node a protobuf message, or parsed JSON. */
function valuesAt(node: unknown, path: Path): unknown[] {
  let nodes = [node];
  for (const name in path) {
    const next: unknown[] = [];
    for (const one of nodes) {
      if (one instanceof Uint8Array) addProtobufFields(one, path[name] ?? 0, next);
      else
        for (const value of [(one as Record<string, unknown> | null | undefined)?.[name] ?? []].flat())
          next.push(value);
    }
    nodes = next;
  }
  return nodes;
}

/** Leaves out empty texts and zeros, which protobuf writes for fields that are not set. */
const textsAt = (node: unknown, path: Path): string[] =>
  valuesAt(node, path)
    .map((one) => (one instanceof Uint8Array ? toBuffer(one).toString() : one))
    .filter((one) => (typeof one === "string" || typeof one === "number") && Boolean(one))
    .map(String);

const secondsOf = (time: unknown): number =>
  (typeof time === "string" ? Date.parse(time) / 1000 : Number(valuesAt(time, { seconds: 1 })[0])) || 0;

export class StoredObject {
  readonly kind: string;
  readonly #content: unknown;

  constructor(kind: string | undefined, content: unknown) {
    this.kind = kind ?? "object";
    this.#content = content;
  }

  /** Kubernetes first marks a namespace, a pod or an object with finalizers, and deletes its key later. */
  get isMarkedForDeletion(): boolean {
    return valuesAt(this.#content, paths.deletionMark).length > 0;
  }

  /** The program that has changed a field last. The times have whole seconds, and a deletion records none. */
  get lastManager(): string | undefined {
    const timeOf = (manager: unknown): number => secondsOf(valuesAt(manager, { time: 4 })[0]);
    const managers = valuesAt(this.#content, paths.managers).sort((a, b) => timeOf(a) - timeOf(b));
    return textsAt(managers.at(-1), { manager: 1 })[0];
  }

  get markedAtMs(): number | undefined {
    return 1000 * secondsOf(valuesAt(this.#content, paths.deletionMark)[0]) || undefined;
  }

  get owners(): { readonly uid: string; readonly name: string | undefined }[] {
    const names = this.texts("ownerNames");
    return this.texts("ownerUids").map((uid, at) => ({ uid, name: names[at] }));
  }

  texts(field: keyof typeof paths): string[] {
    return textsAt(this.#content, paths[field]);
  }
}

interface Stored {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

const startsWith = (value: Uint8Array, text: string): boolean => textOfBytes(value.subarray(0, text.length)) === text;

export const isEncryptedObject = (value: Uint8Array): boolean => startsWith(value, "k8s:enc:");

/** It judges only the value, which may belong to another program. */
export function hasUnknownFormat(value: Uint8Array): boolean {
  if (!startsWith(value, protobufStart)) return !isEncryptedObject(value) && !startsWith(value, "{");
  return textsAt(value.subarray(protobufStart.length), { contentEncoding: 3 }).length > 0;
}

/** Tells whether the fields of an object cannot be read. */
export const isOpaque = (value: Uint8Array): boolean => isEncryptedObject(value) || hasUnknownFormat(value);

/** Other programs store JSON too, but not these two formats. */
export const hasKubernetesFormat = (value: Uint8Array): boolean =>
  isEncryptedObject(value) || startsWith(value, protobufStart);

/** Returns the provider and the name of the key, such as `k8s:enc:aescbc:v1:key1`, or "" for a plain value. */
export const encryptionOf = (value: Uint8Array): string =>
  /^k8s:enc(:[^:]*(?=:)){0,3}/.exec(textOfBytes(value.subarray(0, 256)))?.[0] ?? "";

/** Returns undefined for opaque objects, and for the values of other programs. It keeps a view of the value. */
export function objectOf({ key, value }: Stored): StoredObject | undefined {
  if (isOpaque(value)) return undefined;
  if (startsWith(value, protobufStart)) {
    const envelope = value.subarray(protobufStart.length);
    return new StoredObject(textsAt(envelope, { typeMeta: 1, kind: 2 })[0], valuesAt(envelope, { raw: 2 })[0]);
  }
  try {
    const content: unknown = JSON.parse(toBuffer(value).toString());
    // Another program may store a manifest, which has no UID.
    const isStored = valuesAt(content, isObjectKey(key) ? { metadata: 1 } : paths.uid).length > 0;
    return isStored ? new StoredObject(textsAt(content, { kind: 0 })[0], content) : undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** If such a value came back, the controllers would delete the object again. */
export function isMarkedForDeletion(stored: Stored): boolean {
  // A search asks this for each version, so it reads as little as it can.
  const { value } = stored;
  if (startsWith(value, protobufStart))
    return valuesAt(value.subarray(protobufStart.length), storedMarkPath).length > 0;
  return toBuffer(value).includes('"deletionTimestamp"') && objectOf(stored)?.isMarkedForDeletion === true;
}

/** Returns the key of the Service that an IPAddress belongs to. */
export function serviceKeyOf(root: string, address: Stored): string {
  const object = objectOf(address);
  return `${root}services/specs/${object?.texts("parentNamespace")[0]}/${object?.texts("parentName")[0]}`;
}

const protobufAt = ({ value }: Stored, path: Path): Uint8Array | undefined =>
  valuesAt(value.subarray(protobufStart.length), path)[0] as Uint8Array | undefined;

/** Returns the bitmap of a RangeAllocation in protobuf, which is one big-endian number. */
export const bitmapOf = (stored: Stored): bigint =>
  BigInt(`0x0${protobufAt(stored, { raw: 2, data: 3 })?.toHex() ?? ""}`);

function messageOf(...fields: (Uint8Array | undefined)[]): Uint8Array {
  const writer = new Writer();
  for (let number = fields.length; number > 0; number--)
    writer.bytesField(number * 8 + wireType.lengthDelimited, fields[number - 1]);
  return writer.finish();
}

export function withBitmap(stored: Stored, bitmap: bigint): Uint8Array {
  const hex = bitmap.toString(16);
  const [metadata, range] = [1, 2].map((field) => protobufAt(stored, { raw: 2, field }));
  const raw = messageOf(metadata, range, Uint8Array.fromHex(hex.length % 2 === 0 ? hex : `0${hex}`));
  return concatBytes([bytesOfText(protobufStart), messageOf(protobufAt(stored, { typeMeta: 1 }), raw)]);
}
