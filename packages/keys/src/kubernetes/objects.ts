/**
 * Reads a few fields of the objects that an API server of Kubernetes stores.
 *
 * ```
 * built-in kinds    | k8s\0 | protobuf: 1 the kind, 2 the object |
 * custom resources  | JSON |
 * encrypted         | k8s:enc:PROVIDER:…
 * ```
 */
import { ProtoError, Reader } from "@quorate/api";
import { textOfBytes } from "@quorate/base";
import { toBuffer } from "../quoting.ts";
import { isObjectKey } from "./key-shapes.ts";

/** The way to a field. Each step has its name in JSON, and its number in protobuf. */
type Path = Readonly<Record<string, number>>;

type Field =
  | "uid"
  | "deletionMark"
  | "owners"
  | "managers"
  | "serviceType"
  | "clusterIps"
  | "nodePorts"
  | "healthPort"
  | "volume"
  | "parentNamespace"
  | "parentName";

const paths: Readonly<Record<Field, Path>> = {
  uid: { metadata: 1, uid: 5 },
  deletionMark: { metadata: 1, deletionTimestamp: 9 },
  owners: { metadata: 1, ownerReferences: 13, uid: 4 },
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
};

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

function secondsOf(manager: unknown): number {
  const [time] = valuesAt(manager, { time: 4 });
  return (typeof time === "string" ? Date.parse(time) / 1000 : Number(valuesAt(time, { seconds: 1 })[0])) || 0;
}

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
    const managers = valuesAt(this.#content, paths.managers).sort((a, b) => secondsOf(a) - secondsOf(b));
    return textsAt(managers.at(-1), { manager: 1 })[0];
  }

  texts(field: Field): string[] {
    return textsAt(this.#content, paths[field]);
  }
}

interface Stored {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

const startsWith = (value: Uint8Array, text: string): boolean => textOfBytes(value.subarray(0, text.length)) === text;

export const isEncryptedObject = (value: Uint8Array): boolean => startsWith(value, "k8s:enc:");

/** Returns undefined for encrypted objects, and for the values of other programs. It keeps a view of the value. */
export function objectOf({ key, value }: Stored): StoredObject | undefined {
  if (startsWith(value, protobufStart)) {
    const envelope = value.subarray(protobufStart.length);
    return new StoredObject(textsAt(envelope, { typeMeta: 1, kind: 2 })[0], valuesAt(envelope, { raw: 2 })[0]);
  }
  if (!startsWith(value, "{")) return undefined;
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
