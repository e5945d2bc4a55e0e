import {
  type ListOptions,
  type ObjectInfo,
  type RequestOptions,
  type Storage,
  StorageError,
} from '@etcd-kloset/storage';
import { scheduler } from '../runtime/scheduler.ts';
import { HostProcess } from './host-process.ts';

export interface StoredObject {
  readonly name: string;
  readonly modified: Date;
  readonly writer: HostProcess;
  readonly original: Buffer;
  /** Differs from `original` once the object is corrupt. */
  bytes: Buffer;
  /** When the object was lost or corrupted. */
  damagedAt?: number;
}

let storages = 0;

/** A bucket in memory, with a correct clock. A request that is under way when an outage begins may take effect and still fail. */
export class MemoryStorage implements Storage {
  /** The product limits its memory by URL, and a killed process may never release its share. */
  readonly url = `memory://${storages++}`;
  readonly capabilities = { durableFolders: true, exclusivePut: true, readOnlyObjects: true };
  readonly objects = new Map<string, StoredObject>();
  /** Every object that was ever written, in order. */
  readonly written: StoredObject[] = [];
  unavailableUntil = 0;
  onPut: (object: StoredObject) => void = () => undefined;

  put(
    name: string,
    parts: Uint8Array | readonly Uint8Array[],
    options?: RequestOptions,
  ): Promise<'created' | 'exists'> {
    const bytes = Buffer.concat(parts instanceof Uint8Array ? [parts] : parts);
    return this.#request(options, () => {
      if (this.objects.has(name)) return 'exists';
      const object = {
        name,
        modified: new Date(scheduler.now),
        writer: HostProcess.current,
        original: bytes,
        bytes,
      };
      this.objects.set(name, object);
      this.written.push(object);
      this.onPut(object);
      return 'created';
    });
  }

  get(name: string, range?: { offset: number; length: number }, options?: RequestOptions): Promise<Buffer> {
    return this.#request(options, () => {
      const bytes = this.objects.get(name)?.bytes;
      if (bytes === undefined) throw new StorageError('storage.not-found', `${name} does not exist.`);
      if (range !== undefined && range.offset + range.length > bytes.length)
        throw new StorageError('storage.bad-range', `${name} is shorter than expected.`);
      const part = range === undefined ? bytes : bytes.subarray(range.offset, range.offset + range.length);
      return Buffer.from(new Uint8Array(part).buffer);
    });
  }

  stat(name: string, options?: RequestOptions): Promise<ObjectInfo | undefined> {
    return this.#request(options, () => (this.objects.has(name) ? this.#describe(name) : undefined));
  }

  async *list(prefix: string, { after = '', ...options }: ListOptions = {}): AsyncGenerator<ObjectInfo> {
    yield* await this.#request(options, () =>
      this.#names(prefix)
        .filter((name) => name > after)
        .map((name) => this.#describe(name)),
    );
  }

  folders(prefix: string, options?: RequestOptions): Promise<string[]> {
    return this.#request(options, () => {
      const paths = this.#names(prefix).map((name) => name.slice(prefix.length).split('/'));
      return [...new Set(paths.flatMap(([folder, rest]) => (rest === undefined ? [] : folder!)))];
    });
  }

  delete(name: string, options?: RequestOptions): Promise<void> {
    return this.#request(options, () => void this.objects.delete(name));
  }

  async now(): Promise<Date> {
    const process = HostProcess.current;
    if (process.storeClockOffsetMs === undefined) await this.#request(undefined, () => undefined);
    return new Date(Date.now() + process.storeClockOffsetMs!);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #names(prefix: string): string[] {
    return [...this.objects.keys()].filter((name) => name.startsWith(prefix)).sort();
  }

  #describe(name: string): ObjectInfo {
    const { bytes, modified } = this.objects.get(name)!;
    return { name, size: bytes.length, modified };
  }

  async #request<T>(options: RequestOptions | undefined, handle: () => T): Promise<T> {
    const process = HostProcess.current;
    const travel = async (): Promise<void> => {
      await process.travel();
      options?.signal?.throwIfAborted();
      if (scheduler.now < this.unavailableUntil && !process.isInstant)
        throw new StorageError('storage.unreachable', 'The store is unavailable.', { retryable: true });
    };
    await travel();
    try {
      return handle();
    } finally {
      await travel();
      process.storeClockOffsetMs = scheduler.now - Date.now();
    }
  }
}
