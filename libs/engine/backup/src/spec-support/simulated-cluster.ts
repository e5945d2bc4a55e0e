import { type Write } from '@etcd-kloset/snapshot-io/testing';

/** A seeded random number generator for the range [0, 1). */
type Chance = () => number;

/**
 * Simulates the `key` bucket of a small cluster. Some keys change constantly, some occasionally, and some are
 * created and deleted. Superseded rows are compacted.
 */
export class SimulatedCluster {
  readonly #chance: Chance;
  /** The uncompacted rows, in revision order. */
  #rows: Write[] = [];
  #revision = 1;

  constructor(keys: number, chance: Chance) {
    this.#chance = chance;
    for (let key = 0; key < keys; key++) this.#put(`/registry/configmaps/default/settled-${key}`);
  }

  get revision(): number {
    return this.#revision;
  }

  get rows(): readonly Write[] {
    return this.#rows;
  }

  /**
   * Simulates one hour: frequent node lease renewals, some pod changes, and one update of a long-lived
   * object.
   */
  simulateHour(): void {
    for (let minute = 0; minute < 30; minute++) {
      this.#put(`/registry/leases/kube-node-lease/node-${minute % 6}`);
      if (minute === 20) this.#compact();
    }
    for (let change = 0; change < 8; change++)
      this.#put(`/registry/pods/default/web-${this.#randomIntBelow(60)}`);
    this.#put(`/registry/configmaps/default/settled-${this.#randomIntBelow(600)}`);
    if (this.#chance() < 0.3) this.#delete(`/registry/pods/default/web-${this.#randomIntBelow(60)}`);
  }

  /** Rolls back to earlier rows, so that later writes reuse revisions. */
  restore(rows: readonly Write[]): void {
    this.#rows = [...rows];
    this.#revision = rows.at(-1)!.main;
  }

  #put(key: string): void {
    this.#revision++;
    const filling = String(this.#chance()).repeat(20);
    this.#rows.push({ main: this.#revision, key, value: `${this.#revision} ${filling}` });
  }

  #delete(key: string): void {
    this.#revision++;
    this.#rows.push({ main: this.#revision, key, value: undefined });
  }

  #compact(): void {
    const newest = new Map(this.#rows.map((row) => [row.key, row]));
    this.#rows = this.#rows.filter((row) => newest.get(row.key) === row && row.value !== undefined);
  }

  #randomIntBelow(most: number): number {
    return Math.floor(this.#chance() * most);
  }
}
