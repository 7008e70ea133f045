/**
 * Writes a graph of objects as a text, and builds an equal graph from that text. Two graphs have the same text only if
 * all their enumerable fields are equal.
 *
 * An instance of a class keeps its identity, so the graph may share it, and may have cycles through it. Plain objects,
 * arrays and maps are values: the new graph has a copy for each reference. All graphs share functions, bytes, and
 * *constants*. These are plain objects that never change. They are frozen, so that a change throws.
 */
import { Numbering } from "./numbering.ts";

/** The lowest bits of each character. The other bits have a number: of an atom, a shape, an instance, or a length. */
const Tag = { atom: 0, object: 1, reference: 2, array: 3, map: 4, high: 5 } as const;
const tagBits = 3;
/** A larger number has its upper bits in a character before it. */
const numberBits = 16 - tagBits;

interface Shape {
  readonly number: number;
  readonly prototype: object;
  readonly keys: readonly string[];
  readonly isConstant: boolean;
}

function freezeAll(value: unknown): void {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
  for (const part of value instanceof Map ? value.values() : Object.values(value)) freezeAll(part);
  Object.freeze(value);
}

export class ObjectTexts {
  readonly #constantKeys: readonly string[];
  /** By the value itself, or by the text of bytes or a constant. */
  readonly #atoms: Numbering<unknown, unknown> = new Numbering();
  readonly #sharedObjects: Map<object, number> = new Map();
  readonly #functionSources: Set<string> = new Set();
  readonly #shapes: Shape[] = [];
  readonly #shapesByFirstKey: Map<string | undefined, Shape[]> = new Map();
  readonly #codes: number[] = [];
  #instances: object[] = [];
  #text = "";
  #at = 0;

  /** @param constantKeys a plain object with one of these fields is a constant. It must contain no instance. */
  constructor(constantKeys: readonly string[] = []) {
    this.#constantKeys = constantKeys;
  }

  write(root: unknown): string {
    this.#instances = [];
    this.#write(root);
    return String.fromCharCode(...this.#codes.splice(0));
  }

  read(text: string): unknown {
    this.#instances = [];
    return this.#parse(text);
  }

  #put(tag: number, number: number): void {
    if (number >> numberBits > 0) this.#put(Tag.high, number >> numberBits);
    this.#codes.push(((number << tagBits) & 0xffff) | tag);
  }

  #write(value: unknown): void {
    if (typeof value === "function" && this.#atoms.find(value) === undefined) this.#refuseClosure(value);
    if (typeof value !== "object" || value === null) return this.#put(Tag.atom, this.#atoms.numberOf(value, value));
    if (Array.isArray(value)) {
      this.#put(Tag.array, value.length);
      for (const item of value) this.#write(item);
      return;
    }
    const shared = this.#sharedObjects.get(value);
    if (shared !== undefined) this.#put(Tag.atom, shared);
    else if (value instanceof Uint8Array) this.#putShared(`bytes ${value.toHex()}`, () => value.slice());
    else if (value instanceof Map) {
      this.#put(Tag.map, value.size);
      for (const pair of value) for (const item of pair) this.#write(item);
    } else this.#writeObject(value);
  }

  /** A function that is created twice is a closure. Its variables are state that no field shows. */
  #refuseClosure(value: object & { readonly name: string }): void {
    const source = `${value.name} ${Function.prototype.toString.call(value)}`;
    if (this.#functionSources.has(source)) throw new TypeError(`the closure ${source} has no text`);
    this.#functionSources.add(source);
  }

  #putShared(key: string, make: () => object): void {
    let number = this.#atoms.find(key);
    if (number === undefined) {
      const object = make();
      freezeAll(object);
      this.#sharedObjects.set(object, (number = this.#atoms.numberOf(key, object)));
    }
    this.#put(Tag.atom, number);
  }

  #writeObject(object: object): void {
    const prototype = Object.getPrototypeOf(object) as object;
    if (prototype !== Object.prototype) {
      const known = this.#instances.indexOf(object);
      if (known >= 0) return this.#put(Tag.reference, known);
      this.#instances.push(object);
    }
    const start = this.#codes.length;
    const shape = this.#shapeOf(object, prototype);
    this.#put(Tag.object, shape.number);
    for (const value of Object.values(object)) this.#write(value);
    if (!shape.isConstant) return;
    const text = String.fromCharCode(...this.#codes.splice(start));
    this.#putShared(`constant ${text}`, () => this.#parse(text) as object);
  }

  #shapeOf(object: object, prototype: object): Shape {
    const keys = Object.keys(object);
    const shapes = this.#shapesByFirstKey.get(keys[0]) ?? [];
    for (const shape of shapes) {
      if (shape.prototype !== prototype || shape.keys.length !== keys.length) continue;
      if (shape.keys.every((key, at) => key === keys[at])) return shape;
    }
    // A Set or a Date has contents that no field shows.
    const kind = Object.prototype.toString.call(object);
    if (kind !== "[object Object]") throw new TypeError(`an ${kind} has no text`);
    const isConstant = prototype === Object.prototype && this.#constantKeys.some((key) => keys.includes(key));
    const shape = { number: this.#shapes.length, prototype, keys, isConstant };
    this.#shapes.push(shape);
    this.#shapesByFirstKey.set(keys[0], [...shapes, shape]);
    return shape;
  }

  #parse(text: string): unknown {
    this.#text = text;
    this.#at = 0;
    return this.#read();
  }

  #read(high = 0): unknown {
    const code = this.#text.charCodeAt(this.#at++);
    const number = (high << numberBits) | (code >> tagBits);
    switch (code & ((1 << tagBits) - 1)) {
      case Tag.high:
        return this.#read(number);
      case Tag.atom:
        return this.#atoms.at(number);
      case Tag.reference:
        return this.#instances[number];
      case Tag.array: {
        const items: unknown[] = [];
        while (items.length < number) items.push(this.#read());
        return items;
      }
      case Tag.map: {
        const map = new Map<unknown, unknown>();
        while (map.size < number) map.set(this.#read(), this.#read());
        return map;
      }
      default:
        return this.#readObject(this.#shapes[number] as Shape);
    }
  }

  #readObject({ prototype, keys }: Shape): object {
    const object = Object.create(prototype) as Record<string, unknown>;
    if (prototype !== Object.prototype) this.#instances.push(object);
    for (const key of keys) object[key] = this.#read();
    return object;
  }
}
