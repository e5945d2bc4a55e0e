/** A set of object names that can be searched in byte order. */
export class SortedNames {
  readonly #names: string[] = [];

  add(name: string): void {
    const index = this.#indexAfter(name);
    if (this.#names[index - 1] !== name) this.#names.splice(index, 0, name);
  }

  delete(name: string): void {
    const index = this.#indexAfter(name) - 1;
    if (this.#names[index] === name) this.#names.splice(index, 1);
  }

  /** Returns the first names that begin with `prefix` and sort after `after`. */
  page(prefix: string, after: string, limit: number): string[] {
    let start = this.#indexAfter(after > prefix ? after : prefix);
    // A prefix can itself be the name of an object.
    if (after < prefix && this.#names[start - 1] === prefix) start--;
    return this.#names.slice(start, Math.min(start + limit, this.#indexAfter(`${prefix}\uffff`)));
  }

  #indexAfter(name: string): number {
    let low = 0;
    let high = this.#names.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#names[middle]! <= name) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
