/**
 * A binary min-heap whose smallest item may be increased in place. The order of equal items is unspecified.
 */
export class MinHeap<T> {
  readonly #items: T[] = [];
  readonly #precedes: (a: T, b: T) => boolean;

  constructor(precedes: (a: T, b: T) => boolean) {
    this.#precedes = precedes;
  }

  get size(): number {
    return this.#items.length;
  }

  peekMin(): T | undefined {
    return this.#items[0];
  }

  /** Returns the second smallest item. */
  peekSecondMin(): T | undefined {
    const [, leftChild, rightChild] = this.#items;
    return rightChild === undefined || (leftChild !== undefined && !this.#precedes(rightChild, leftChild))
      ? leftChild
      : rightChild;
  }

  add(item: T): void {
    let index = this.#items.push(item) - 1;
    while (index > 0) {
      const parentIndex = (index - 1) >>> 1;
      if (!this.#precedes(item, this.#items[parentIndex]!)) break;
      this.#items[index] = this.#items[parentIndex]!;
      index = parentIndex;
    }
    this.#items[index] = item;
  }

  removeMin(): void {
    const lastItem = this.#items.pop()!;
    if (this.#items.length === 0) return;
    this.#items[0] = lastItem;
    this.siftDownMin();
  }

  /** Restores the heap order. Call it after increasing the smallest item. */
  siftDownMin(): void {
    const items = this.#items;
    const item = items[0]!;
    let index = 0;
    for (;;) {
      let childIndex = index * 2 + 1;
      if (childIndex >= items.length) break;
      if (childIndex + 1 < items.length && this.#precedes(items[childIndex + 1]!, items[childIndex]!))
        childIndex++;
      if (!this.#precedes(items[childIndex]!, item)) break;
      items[index] = items[childIndex]!;
      index = childIndex;
    }
    items[index] = item;
  }
}
