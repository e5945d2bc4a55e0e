import { jestExpect } from '@jest/expect';

type Matchers = Record<string, (...args: unknown[]) => unknown>;

/**
 * A faster `expect`. Jest's version creates 200 functions and a stack trace on every call, which costs more
 * than many tests do. This class accepts identical values itself, and delegates all other cases to Jest.
 */
class Expectation {
  readonly #actual: unknown;
  constructor(actual: unknown) {
    this.#actual = actual;
  }

  get delegate(): ReturnType<typeof jestExpect> {
    return jestExpect(this.#actual);
  }

  toBe(expected: unknown): void {
    if (Object.is(this.#actual, expected)) countAssertion();
    else this.delegate.toBe(expected);
  }

  toEqual(expected: unknown): void {
    if (Object.is(this.#actual, expected) || areEqualBytes(this.#actual, expected)) countAssertion();
    else this.delegate.toEqual(expected);
  }
}

/** Jest compares byte arrays element by element, which takes seconds for each megabyte. */
function areEqualBytes(actual: unknown, expected: unknown): boolean {
  return (
    actual instanceof Uint8Array &&
    expected instanceof Uint8Array &&
    actual.constructor === expected.constructor &&
    Buffer.compare(actual, expected) === 0
  );
}

/** Counts the assertion for `expect.assertions`. */
function countAssertion(): void {
  jestExpect.setState({ assertionCalls: jestExpect.getState().assertionCalls + 1 });
}

const all = jestExpect(undefined) as unknown as Matchers;
for (const name of Object.keys(all).filter((each) => !(each in Expectation.prototype))) {
  const isMatcher = typeof all[name] === 'function';
  Object.defineProperty(Expectation.prototype, name, {
    get(this: Expectation) {
      const delegate = this.delegate as unknown as Matchers;
      return isMatcher ? delegate[name]!.bind(delegate) : delegate[name];
    },
  });
}

export const expect = Object.assign(
  // Jest reports the error for a wrong number of arguments.
  (...args: unknown[]) => (args.length === 1 ? new Expectation(args[0]) : jestExpect(...(args as [unknown]))),
  jestExpect,
);
