import { type ObjectInfo } from '@etcd-kloset/storage';
import { type ObjectCache } from '../cache/disk-cache.ts';
import { isSameVersion, type ListingMirror } from './listing-mirror.ts';

/** The encrypted bytes of an object, or the part of a segment that has its header. */
interface ObjectCopy extends ObjectInfo {
  readonly bytes: Buffer;
}

const MAX_BYTES = 32 * 1024 * 1024;

/** Keeps small objects in memory. A copy is valid only while the listing shows the size and time of its original. */
export class ObjectCopies implements ObjectCache {
  readonly #copies = new Map<string, ObjectCopy>();
  readonly #mirror: ListingMirror;
  #totalBytes = 0;

  constructor(mirror: ListingMirror) {
    this.#mirror = mirror;
  }

  get(name: string): Promise<Buffer | undefined> {
    const copy = this.#copies.get(name);
    return Promise.resolve(isSameVersion(copy, this.#mirror.find(name)) ? copy?.bytes : undefined);
  }

  put(name: string, parts: Uint8Array | readonly Uint8Array[]): Promise<void> {
    const original = this.#mirror.find(name);
    if (original !== undefined) this.#keep({ ...original, bytes: Buffer.concat([parts].flat()) });
    return Promise.resolve();
  }

  evict(name: string): Promise<void> {
    this.#copies.delete(name);
    return Promise.resolve();
  }

  #keep(copy: ObjectCopy): void {
    if (this.#totalBytes + copy.bytes.length > MAX_BYTES) return;
    this.#totalBytes += copy.bytes.length;
    this.#copies.set(copy.name, copy);
  }
}
