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
  readonly random: () => number;
  /** The share of writes that change several keys at once. */
  readonly transactionShare: number;
}

/**
 * Writes a random workload to etcd: puts, deletions, transactions, and leases that are granted and revoked.
 */
export class RandomWrites {
  readonly #client: EtcdClient;
  readonly #random: () => number;
  readonly #transactionShare: number;
  readonly #leases: bigint[] = [];

  constructor(client: EtcdClient, { random, transactionShare }: RandomWritesOptions) {
    this.#client = client;
    this.#random = random;
    this.#transactionShare = transactionShare;
  }

  async write(times: number): Promise<void> {
    for (let i = 0; i < times; i++) {
      const randomFraction = this.#random();
      if (randomFraction < this.#transactionShare) await this.#client.txn(this.#randomOperations());
      else if (randomFraction < 0.85)
        await this.#client.put(this.#randomKey(), this.#randomValue(), await this.#maybePickLease());
      else if (randomFraction < 0.95) await this.#client.delete(this.#randomKey());
      else if (randomFraction < 0.97)
        await this.#client.delete(
          `/random/${this.#randomIntBelow(10)}`,
          `/random/${this.#randomIntBelow(10)}~`,
        );
      else if (this.#leases.length > 0)
        await this.#client.revokeLease(this.#leases.splice(this.#randomIntBelow(this.#leases.length), 1)[0]!);
    }
  }

  async #maybePickLease(): Promise<bigint | undefined> {
    if (this.#random() > 0.1) return undefined;
    if (this.#leases.length < 5)
      this.#leases.push(await this.#client.grantLease(600 + this.#randomIntBelow(600)));
    return this.#leases[this.#randomIntBelow(this.#leases.length)];
  }

  #randomOperations(): WriteOperation[] {
    const keys = new Set(Array.from({ length: 2 + this.#randomIntBelow(6) }, () => this.#randomKey()));
    return Array.from(keys, (key) =>
      this.#random() < 0.2 ? { delete: key } : { key, value: this.#randomValue() },
    );
  }

  #randomKey(): string {
    return `/random/${this.#randomIntBelow(400)}`;
  }

  #randomValue(): string {
    return String(this.#random()).repeat(this.#randomIntBelow(40));
  }

  #randomIntBelow(upperBound: number): number {
    return Math.floor(this.#random() * upperBound);
  }
}
