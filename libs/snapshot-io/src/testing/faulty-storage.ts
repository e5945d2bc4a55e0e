import { type Storage } from '@etcd-kloset/storage';
import { bindStorageMethods } from './test-store.ts';

/**
 * A simulated crash. A real crash ends the process, so code under test must not replace this with another
 * error.
 */
export class Crash extends Error {
  constructor(request: string) {
    super(`crashed at ${request}`);
    this.name = 'Crash';
  }
}

interface FaultyStorage {
  readonly storage: Storage;
  /** Requests so far, such as `put clusters/…`. */
  readonly requests: readonly string[];
}

/**
 * Wraps a storage so that it crashes at request number `at`, counted from 1, and fails every later request.
 *
 * @param when `before`: the request is never made; `after`: it is made, but its response is lost
 */
export function faultyStorage(real: Storage, at: number, when: 'before' | 'after'): FaultyStorage {
  const requests: string[] = [];
  const bound = bindStorageMethods(real);
  async function request<T>(what: string, make: () => Promise<T>): Promise<T> {
    const number = requests.push(what);
    if (number > at || (number === at && when === 'before')) throw new Crash(what);
    const answer = await make();
    if (number === at) throw new Crash(what);
    return answer;
  }
  return {
    requests,
    storage: {
      ...bound,
      put: (name, ...rest) => request(`put ${name}`, () => bound.put(name, ...rest)),
      get: (name, ...rest) => request(`get ${name}`, () => bound.get(name, ...rest)),
      stat: (name, ...rest) => request(`stat ${name}`, () => bound.stat(name, ...rest)),
      async *list(prefix, ...rest) {
        yield* await request(`list ${prefix}`, () => Promise.resolve(bound.list(prefix, ...rest)));
      },
      now: () => request('now', () => bound.now()),
    },
  };
}

/** Returns a copy of a cluster, or a similar object, that accesses its store through another storage. */
export function withStorage<Part extends { readonly store: { readonly storage: Storage } }>(
  part: Part,
  storage: Storage,
): Part {
  return { ...part, store: { ...part.store, storage } };
}
