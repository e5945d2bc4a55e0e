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
 * Wraps a storage so that it crashes at request number `crashAtRequest`, counted from 1, and fails every later request.
 *
 * @param when `before`: the request is never made; `after`: it is made, but its response is lost
 */
export function createCrashingStorage(
  real: Storage,
  crashAtRequest: number,
  when: 'before' | 'after',
): FaultyStorage {
  const requestDescriptions: string[] = [];
  const boundStorage = bindStorageMethods(real);
  async function runRequestOrCrash<T>(description: string, sendRequest: () => Promise<T>): Promise<T> {
    const requestNumber = requestDescriptions.push(description);
    if (requestNumber > crashAtRequest || (requestNumber === crashAtRequest && when === 'before'))
      throw new Crash(description);
    const answer = await sendRequest();
    if (requestNumber === crashAtRequest) throw new Crash(description);
    return answer;
  }
  return {
    requests: requestDescriptions,
    storage: {
      ...boundStorage,
      put: (name, ...rest) => runRequestOrCrash(`put ${name}`, () => boundStorage.put(name, ...rest)),
      get: (name, ...rest) => runRequestOrCrash(`get ${name}`, () => boundStorage.get(name, ...rest)),
      stat: (name, ...rest) => runRequestOrCrash(`stat ${name}`, () => boundStorage.stat(name, ...rest)),
      async *list(prefix, ...rest) {
        yield* await runRequestOrCrash(`list ${prefix}`, () =>
          Promise.resolve(boundStorage.list(prefix, ...rest)),
        );
      },
      now: () => runRequestOrCrash('now', () => boundStorage.now()),
    },
  };
}

/** Returns a copy of a cluster, or a similar object, that accesses its store through another storage. */
export function withStorage<Part extends { readonly store: { readonly storage: Storage } }>(
  storeHolder: Part,
  storage: Storage,
): Part {
  return { ...storeHolder, store: { ...storeHolder.store, storage } };
}
