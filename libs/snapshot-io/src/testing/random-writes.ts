import { type EtcdClient, type WriteOperation } from '@etcd-kloset/testing';

/** A reproducible generator (mulberry32) of numbers in [0, 1). */
export function createSeededRandom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

interface RandomWritesOptions {
  readonly chance: () => number;
  /** The share of writes that change several keys at once. */
  readonly transactions: number;
}

/**
 * Writes a random workload to etcd: puts, deletions, transactions, and leases that are granted and revoked.
 */
export class RandomWrites {
  readonly #client: EtcdClient;
  readonly #chance: () => number;
  readonly #transactions: number;
  readonly #leases: bigint[] = [];

  constructor(client: EtcdClient, { chance, transactions }: RandomWritesOptions) {
    this.#client = client;
    this.#chance = chance;
    this.#transactions = transactions;
  }

  async write(times: number): Promise<void> {
    for (let i = 0; i < times; i++) {
      const kind = this.#chance();
      if (kind < this.#transactions) await this.#client.txn(this.#randomOperations());
      else if (kind < 0.85)
        await this.#client.put(this.#randomKey(), this.#randomValue(), await this.#maybePickLease());
      else if (kind < 0.95) await this.#client.delete(this.#randomKey());
      else if (kind < 0.97)
        await this.#client.delete(
          `/random/${this.#randomIntBelow(10)}`,
          `/random/${this.#randomIntBelow(10)}~`,
        );
      else if (this.#leases.length > 0)
        await this.#client.revokeLease(this.#leases.splice(this.#randomIntBelow(this.#leases.length), 1)[0]!);
    }
  }

  async #maybePickLease(): Promise<bigint | undefined> {
    if (this.#chance() > 0.1) return undefined;
    if (this.#leases.length < 5)
      this.#leases.push(await this.#client.grantLease(600 + this.#randomIntBelow(600)));
    return this.#leases[this.#randomIntBelow(this.#leases.length)];
  }

  #randomOperations(): WriteOperation[] {
    const keys = new Set(Array.from({ length: 2 + this.#randomIntBelow(6) }, () => this.#randomKey()));
    return Array.from(keys, (key) =>
      this.#chance() < 0.2 ? { delete: key } : { key, value: this.#randomValue() },
    );
  }

  #randomKey(): string {
    return `/random/${this.#randomIntBelow(400)}`;
  }

  #randomValue(): string {
    return String(this.#chance()).repeat(this.#randomIntBelow(40));
  }

  #randomIntBelow(most: number): number {
    return Math.floor(this.#chance() * most);
  }
}
