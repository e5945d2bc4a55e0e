import { buildConfigurationFromObject } from '@etcd-kloset/platform';
import { isListedAsOriginalStore, listReplicationTargets } from './replication-targets.ts';

describe('with replicated stores', () => {
  const storeConfigs = (replications: Readonly<Record<string, readonly string[]>>) =>
    buildConfigurationFromObject({
      stores: Object.fromEntries(
        Object.entries(replications).map(([name, replicateTo]) => [
          name,
          { url: `/srv/${name}`, ...(replicateTo.length === 0 ? {} : { replicateTo: [...replicateTo] }) },
        ]),
      ),
    });

  it('the end of a chain is a target of its start', () => {
    const config = storeConfigs({ last: [], middle: ['last'], first: ['middle'] });
    expect(listReplicationTargets(config, 'first')).toEqual(['middle', 'last']);
    expect(listReplicationTargets(config, 'last')).toEqual([]);
    const home = undefined;
    expect(isListedAsOriginalStore(config, { store: 'first', other: 'last', home })).toBe(true);
    expect(isListedAsOriginalStore(config, { store: 'last', other: 'first', home })).toBe(false);
  });

  it('exactly one store of a cycle holds the original', () => {
    const config = storeConfigs({ a: ['b'], b: ['c'], c: ['a'] });
    expect(listReplicationTargets(config, 'b')).toEqual(['c', 'a']);
    const stores = ['a', 'b', 'c'];
    const originals = (home: string | undefined): string[] =>
      stores.filter(
        (other) => !stores.some((store) => isListedAsOriginalStore(config, { store, other, home })),
      );
    expect([originals(undefined), originals('b'), originals('c')]).toEqual([['a'], ['b'], ['c']]);
  });

  it('two targets of the same source list a snapshot once', () => {
    const config = storeConfigs({ main: ['offsite', 'archive'], offsite: [], archive: [], other: [] });
    const home = 'main';
    expect(isListedAsOriginalStore(config, { store: 'offsite', other: 'archive', home })).toBe(true);
    expect(isListedAsOriginalStore(config, { store: 'archive', other: 'offsite', home })).toBe(false);
    expect(isListedAsOriginalStore(config, { store: 'archive', other: 'other', home })).toBe(false);
  });
});
