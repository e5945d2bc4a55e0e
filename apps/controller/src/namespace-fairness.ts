import { MINUTE_MS } from '@etcd-kloset/timing';

/** Orders items round-robin by namespace. Items of one namespace keep their order. */
export function interleaveByNamespace<Item>(
  items: readonly Item[],
  getNamespace: (item: Item) => string,
): Item[] {
  return [...Map.groupBy(items, getNamespace).values()]
    .flatMap((group) => group.map((item, turn) => ({ item, turn })))
    .sort((a, b) => a.turn - b.turn)
    .map(({ item }) => item);
}

/**
 * Limits the expensive operations of each namespace: reading all Secrets of a target, registering it, and probing it. All
 * namespaces share the controller's time and the rate limit of its API key.
 */
export class NamespaceBudget {
  readonly #getTokensPerMinute: (namespace: string) => number;
  readonly #buckets = new Map<string, { readonly tokens: number; readonly at: number }>();

  constructor(getTokensPerMinute: (namespace: string) => number) {
    this.#getTokensPerMinute = getTokensPerMinute;
  }

  /** @returns false if the namespace must wait */
  tryTakeToken(namespace: string, now = performance.now()): boolean {
    const tokensPerMinute = this.#getTokensPerMinute(namespace);
    const { tokens, at: updatedAt } = this.#buckets.get(namespace) ?? { tokens: tokensPerMinute, at: now };
    const availableTokens = Math.min(
      tokensPerMinute,
      tokens + ((now - updatedAt) / MINUTE_MS) * tokensPerMinute,
    );
    if (availableTokens < 1) return false;
    this.#buckets.set(namespace, { tokens: availableTokens - 1, at: now });
    return true;
  }

  /** Forgets the namespaces whose budget is full again. */
  dropRefilledBuckets(now = performance.now()): void {
    for (const [namespace, { at: updatedAt }] of this.#buckets)
      if (now - updatedAt > MINUTE_MS) this.#buckets.delete(namespace);
  }
}
