import {
  type ColdObjects,
  type ObjectVersions,
  type Storage,
  StorageError,
  type ThawParameters,
  type Warmth,
} from '@etcd-kloset/storage';
import { bindStorageMethods } from '@etcd-kloset/snapshot-io/testing';

/** Like S3, this storage supports listing older versions, but it has none. */
const NO_VERSIONS: ObjectVersions = {
  list: () => Promise.resolve([]),
  get: (name) => Promise.reject(new StorageError('storage.not-found', `${name} is not there`)),
};

/**
 * A simulated storage whose chunks are in cold storage classes and must be thawed before they can be read.
 */
export interface ColdStorage {
  readonly storage: Storage;
  readonly asked: { readonly name: string; readonly wish: ThawParameters }[];
  /** The tier that speeds up a retrieval in progress. By default none does. */
  faster: ThawParameters['tier'] | undefined;
  /** How many status checks a retrieval takes. Default: 2. */
  looks: number;
  /** The state of each object by name. Objects without an entry are frozen. */
  readonly states: Map<string, 'hot' | { looksLeft: number } | { until: Date | undefined }>;
}

/** @param classOf returns the storage class of a chunk by name, or undefined if it is immediately readable */
export function withSimulatedColdStorage(
  real: Storage,
  classOf: (name: string) => string | undefined,
): ColdStorage {
  const states: ColdStorage['states'] = new Map();
  const asked: { name: string; wish: ThawParameters }[] = [];
  const test: ColdStorage = {
    storage: { ...bindStorageMethods(real), cold: createColdAccess(), versions: NO_VERSIONS },
    asked,
    faster: undefined,
    looks: 2,
    states,
  };
  const { storage } = test;
  storage.list = async function* (prefix, options) {
    for await (const info of real.list(prefix, options)) {
      yield info.name.includes('/chunks/') ? { ...info, storageClass: classOf(info.name) } : info;
    }
  };
  storage.get = async (name, ...rest) => {
    if (
      name.includes('/chunks/') &&
      readRetrievalState(name).state !== 'hot' &&
      readRetrievalState(name).state !== 'thawed'
    ) {
      throw new StorageError('storage.frozen', `${name} is frozen`);
    }
    return real.get(name, ...rest);
  };
  return test;

  function readRetrievalState(name: string): Warmth {
    const storageClass = classOf(name);
    const state = states.get(name);
    if (storageClass === undefined || state === 'hot') return { state: 'hot', storageClass };
    if (state === undefined) return { state: 'frozen', storageClass };
    return 'until' in state
      ? { state: 'thawed', storageClass, until: state.until }
      : { state: 'thawing', storageClass };
  }

  function createColdAccess(): ColdObjects {
    return {
      chunkClass: 'GLACIER',
      isAlwaysReadableClass: (storageClass) => storageClass === undefined || storageClass === 'GLACIER_IR',
      async getRetrievalState(name) {
        if ((await real.stat(name)) === undefined) return undefined;
        const warmth = readRetrievalState(name);
        const state = states.get(name);
        if (typeof state === 'object' && 'looksLeft' in state && --state.looksLeft <= 0) {
          states.set(name, { until: new Date(Date.now() + 3 * 86_400_000) });
        }
        return warmth;
      },
      thaw(name, wish) {
        asked.push({ name, wish });
        const { state } = readRetrievalState(name);
        if (state === 'thawing' && wish.tier !== test.faster) return Promise.resolve('under-way');
        states.set(
          name,
          state === 'thawed'
            ? { until: new Date(Date.now() + wish.days * 86_400_000) }
            : { looksLeft: test.looks },
        );
        return Promise.resolve(state === 'thawed' ? 'readable' : 'asked');
      },
    };
  }
}
