import { type Configuration } from './configuration.ts';
import { buildConfigurationFromObject } from './load-configuration.ts';
import { type ConfigurationInput } from './schema/file-schema.ts';
import { type Environment } from './source/variables.ts';

const stores = { a: { url: '/srv/a' }, b: { url: '/srv/b' } };

function load(input: ConfigurationInput, environment: Environment = {}): Configuration {
  return buildConfigurationFromObject({ stores, ...input }, { environment, folder: '/etc' });
}

describe('the settings of the maintenance worker', () => {
  it('resolve the key file, and refuse one in the folder of shared secrets', () => {
    const withKey = (maintenanceKeyFile: string): ConfigurationInput => ({
      secrets: { folder: '/shared' },
      stores: { a: { ...stores.a, maintenanceKeyFile } },
    });
    expect(load(withKey('my.key')).stores['a']!.maintenanceKeyFile).toBe('/etc/my.key');
    expect(() => load(withKey('/shared/my.key'))).toThrow('stores.a.maintenanceKeyFile');
  });

  it('select the stores in the file or with a variable, and refuse an unknown one', () => {
    const input = { workers: { maintenance: { stores: ['a'] } } };
    expect(load(input).workers.maintenance.stores).toEqual(['a']);
    const environment = { ETCD_KLOSET_WORKERS_MAINTENANCE_STORES: 'b' };
    expect(load(input, environment).workers.maintenance.stores).toEqual(['b']);
    expect(() => load({ workers: { maintenance: { stores: ['c'] } } })).toThrow(
      'workers.maintenance.stores[0]',
    );
  });

  it('include the recovery window', () => {
    const config = load({ stores: { a: { ...stores.a, maintenance: { recoveryWindow: '2d' } } } });
    expect(config.stores['a']!.maintenance.recoveryWindow).toBe(172_800_000);
  });
});

it.each<[string, object]>([
  ['clusters.prod.objective', { clusters: { prod: { store: 'a', objective: '2h' } } }],
  [
    'stores.a.maintenance.keepFollowed',
    { stores: { a: { ...stores.a, maintenance: { keepFollowed: '2d' } } } },
  ],
  ['stores.a.keeperKeyFile', { stores: { a: { ...stores.a, keeperKeyFile: 'my.key' } } }],
  ['workers.keeper', { workers: { keeper: { stores: ['a'] } } }],
])('the removed setting %s is an error', (name, input) => {
  expect(() => load(input)).toThrow(name);
});

it('the variable of a removed setting is an error that names its successor', () => {
  expect(() => load({}, { ETCD_KLOSET_WORKERS_KEEPER_STORES: 'a' })).toThrow(
    'ETCD_KLOSET_WORKERS_MAINTENANCE_STORES',
  );
});
