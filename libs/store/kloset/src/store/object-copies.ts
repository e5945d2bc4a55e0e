import { type ObjectInfo } from '@etcd-kloset/storage';
import { type ObjectCache } from '../cache/disk-cache.ts';
import { isSameVersion, type ListingMirror } from './listing-mirror.ts';

/** The encrypted bytes of an object, or the part of a segment that has its header. */
export interface ObjectCopy extends ObjectInfo {
  readonly bytes: Buffer;
}

const MAX_BYTES = 32 * 1024 * 1024;

/** Keeps small objects in memory. A copy is valid only while the listing shows the size and time of its original. */
export class ObjectCopies implements ObjectCache {
  /** The copies that this operation has used. */
  readonly used = new Map<string, ObjectCopy>();
  /** The copies that a monitor has kept from its previous round. */
  inherited = new Map<string, ObjectCopy>();
  readonly #mirror: ListingMirror;
  #totalBytes = 0;

  constructor(mirror: ListingMirror) {
    this.#mirror = mirror;
  }

  get(name: string): Promise<Buffer | undefined> {
    const copy = this.used.get(name) ?? this.inherited.get(name);
    if (copy === undefined || !isSameVersion(copy, this.#mirror.find(name)))
      return Promise.resolve(undefined);
    if (!this.used.has(name)) this.#keep(copy);
    return Promise.resolve(copy.bytes);
  }

  put(name: string, parts: Uint8Array | readonly Uint8Array[]): Promise<void> {
    const original = this.#mirror.find(name);
    if (original !== undefined) this.#keep({ ...original, bytes: Buffer.concat([parts].flat()) });
    return Promise.resolve();
  }

  evict(name: string): Promise<void> {
    this.used.delete(name);
    this.inherited.delete(name);
    return Promise.resolve();
  }

  #keep(copy: ObjectCopy): void {
    if (this.#totalBytes + copy.bytes.length > MAX_BYTES) return;
    this.#totalBytes += copy.bytes.length;
    this.used.set(copy.name, copy);
  }
}
