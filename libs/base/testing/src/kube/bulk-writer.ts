import { type EtcdClient } from '../etcd/etcd-client.ts';

/**
 * Writes many keys concurrently. Writes to the same key stay in order, but others may be reordered. Revisions
 * therefore vary between runs, while the final value of each key does not.
 */
export class BulkWriter {
  readonly #client: EtcdClient;
  readonly #limit: number;
  readonly #inFlight = new Map<string, Promise<void>>();
  #onSlotFree: (() => void) | undefined;
  #failure: { readonly error: unknown } | undefined;
  #writes = 0;
  #bytes = 0;
  #revision = 0n;

  constructor(client: EtcdClient, limit = 64) {
    this.#client = client;
    this.#limit = limit;
  }

  get writes(): number {
    return this.#writes;
  }

  /** The total size of the keys and values. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Resolves once the write has started. The caller must await this before the next write. */
  async put(key: string, value: Uint8Array, lease?: bigint): Promise<void> {
    this.#bytes += key.length + value.length;
    await this.#startWrite(key, () => this.#client.put(key, value, lease));
  }

  async delete(key: string): Promise<void> {
    this.#bytes += key.length;
    await this.#startWrite(key, async () => (await this.#client.delete(key)).revision);
  }

  /** Waits for all writes to finish, and returns their highest revision. */
  async drain(): Promise<bigint> {
    await Promise.all(this.#inFlight.values());
    this.#throwIfFailed();
    return this.#revision;
  }

  async #startWrite(key: string, write: () => Promise<bigint>): Promise<void> {
    while (this.#inFlight.has(key)) await this.#inFlight.get(key);
    while (this.#inFlight.size >= this.#limit) {
      await new Promise<void>((resolve) => {
        this.#onSlotFree = resolve;
      });
    }
    this.#throwIfFailed();
    this.#writes++;
    const pendingWrite = write()
      .then(
        (revision) => {
          if (revision > this.#revision) this.#revision = revision;
        },
        (error: unknown) => {
          this.#failure ??= { error };
        },
      )
      .finally(() => {
        this.#inFlight.delete(key);
        this.#onSlotFree?.();
      });
    this.#inFlight.set(key, pendingWrite);
  }

  #throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}
