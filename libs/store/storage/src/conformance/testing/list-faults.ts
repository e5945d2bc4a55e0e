import { listObjectInfos } from '../check.ts';
import { StorageError } from '../../storage-error.ts';
import { type ObjectInfo } from '../../storage.ts';
import { type Fault, withAlteredListings, notFoundError } from './fault.ts';

export const listFaults: readonly Fault[] = [
  {
    does: 'fails to list a folder that is not there',
    foundBy: 'lists nothing for an empty',
    injectFault: (storage) =>
      withAlteredListings(storage, (infos) => {
        if (infos.length === 0) throw notFoundError();
        return infos;
      }),
  },
  {
    does: 'fails if an object is deleted during a listing',
    foundBy: 'misses no existing object',
    injectFault: (storage) => ({
      ...storage,
      async *list(prefix, options) {
        for (const info of await listObjectInfos(storage, prefix)) {
          if ((await storage.stat(info.name, options)) === undefined) throw notFoundError();
          yield info;
        }
      },
    }),
  },
  {
    does: 'lists in another order',
    foundBy: 'sorts by the bytes',
    injectFault: (storage) =>
      withAlteredListings(storage, (infos) => infos.sort((one, other) => one.name.localeCompare(other.name))),
  },
  {
    does: 'sorts folder by folder',
    foundBy: 'sorts by the bytes',
    injectFault: (storage) =>
      withAlteredListings(storage, (infos) => {
        const toSortKey = ({ name }: ObjectInfo): string => name.replaceAll('/', '\0');
        return infos.sort((one, other) => (toSortKey(one) < toSortKey(other) ? -1 : 1));
      }),
  },
  {
    does: 'lists names that only start like the prefix',
    foundBy: 'names that only start like it',
    injectFault: (storage) => ({
      ...storage,
      async *list(prefix, options) {
        for await (const info of storage.list('', options)) {
          if (info.name.startsWith(prefix.slice(0, -1))) yield info;
        }
      },
    }),
  },
  {
    does: 'lists only the first thousand objects',
    foundBy: 'lists many objects',
    injectFault: (storage) => withAlteredListings(storage, (infos) => infos.slice(0, 1000)),
  },
  {
    does: 'repeats the last object of a page on the next page',
    foundBy: 'lists many objects',
    injectFault: (storage) =>
      withAlteredListings(storage, (infos) => infos.toSpliced(1000, 0, ...infos.slice(999, 1000))),
  },
  {
    does: 'does not look below the first level',
    foundBy: 'names that only start like it',
    injectFault: (storage) =>
      withAlteredListings(storage, (infos, prefix) =>
        infos.filter(({ name }) => !name.slice(prefix.length).includes('/')),
      ),
  },
  {
    does: 'names objects among the folders',
    foundBy: 'names the folders directly below a prefix',
    injectFault: (storage) => ({
      ...storage,
      async folders(prefix) {
        const relativeNames = (await listObjectInfos(storage, prefix)).map(({ name }) =>
          name.slice(prefix.length),
        );
        return [...new Set(relativeNames.map((rest) => rest.split('/', 1)[0]!))].sort();
      },
    }),
  },
  {
    does: 'gives folders in the order in which their objects are listed',
    foundBy: 'names the folders directly below a prefix',
    injectFault: (storage) => ({
      ...storage,
      async folders(prefix) {
        const relativeNames = (await listObjectInfos(storage, prefix)).map(({ name }) =>
          name.slice(prefix.length),
        );
        return [
          ...new Set(
            relativeNames.filter((rest) => rest.includes('/')).map((rest) => rest.split('/', 1)[0]!),
          ),
        ];
      },
    }),
  },
  {
    does: 'includes the name after which it should start',
    foundBy: 'sort after a given name',
    injectFault: (storage) => ({
      ...storage,
      async *list(prefix, { after = '', ...options } = {}) {
        for await (const info of storage.list(prefix, options)) if (info.name >= after) yield info;
      },
    }),
  },
  {
    does: 'skips the folder that contains the name after which it should start',
    foundBy: 'sort after a given name',
    injectFault: (storage) => ({
      ...storage,
      async *list(prefix, { after = '', ...options } = {}) {
        const startAfterFolder = after.slice(0, after.lastIndexOf('/') + 1);
        for await (const info of storage.list(prefix, { ...options, after })) {
          if (startAfterFolder === '' || !info.name.startsWith(startAfterFolder)) yield info;
        }
      },
    }),
  },
  {
    does: 'lists without sizes',
    foundBy: 'that stat returns',
    injectFault: (storage) =>
      withAlteredListings(storage, (infos) => infos.map((info) => ({ ...info, size: 0 }))),
  },
  {
    does: 'holds a connection for as long as a listing is read',
    foundBy: 'allows listings to be abandoned',
    injectFault: (storage) => {
      let openListingCount = 0;
      return {
        ...storage,
        async *list(prefix, options) {
          openListingCount += 1;
          if (openListingCount > 16) throw new StorageError('storage.busy', 'No connection is free.');
          try {
            yield* storage.list(prefix, options);
          } finally {
            openListingCount -= 1;
          }
        },
      };
    },
  },
];
