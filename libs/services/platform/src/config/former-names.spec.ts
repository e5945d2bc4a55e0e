import { type Configuration } from './configuration.ts';
import { buildConfigurationFromObject } from './load-configuration.ts';
import { type ConfigurationInput } from './schema/file-schema.ts';
import { type Environment } from './source/variables.ts';

const stores = { a: { url: '/srv/a' }, b: { url: '/srv/b' } };
const VARIABLE = 'ETCD_KLOSET_WORKERS_MAINTENANCE_STORES';
const FORMER_VARIABLE = 'ETCD_KLOSET_WORKERS_KEEPER_STORES';

function load(input: ConfigurationInput, environment: Environment = {}): Configuration {
  return buildConfigurationFromObject({ stores, ...input }, { environment, folder: '/etc' });
}

describe('the settings of the maintenance worker', () => {
  it.each(['maintenanceKeyFile', 'keeperKeyFile'])('take the key file from %s', (key) => {
    const config = load({ stores: { a: { ...stores.a, [key]: 'my.key' } } });
    expect(config.stores['a']!.maintenanceKeyFile).toBe('/etc/my.key');
  });

  it.each(['maintenanceKeyFile', 'keeperKeyFile'])('refuse a %s in the folder of shared secrets', (key) => {
    const input = { secrets: { folder: '/shared' }, stores: { a: { ...stores.a, [key]: '/shared/my.key' } } };
    expect(() => load(input)).toThrow(`stores.a.${key}`);
  });

  describe.each(['maintenance', 'keeper'])('under workers.%s', (section) => {
    const input = { workers: { [section]: { stores: ['a'] } } };

    it('select the stores, and refuse an unknown one', () => {
      expect(load(input).workers.maintenance.stores).toEqual(['a']);
      expect(() => load({ workers: { [section]: { stores: ['c'] } } })).toThrow(
        `workers.${section}.stores[0]`,
      );
    });

    it.each([VARIABLE, FORMER_VARIABLE])('are overridden by %s', (variable) => {
      expect(load(input, { [variable]: 'b' }).workers.maintenance.stores).toEqual(['b']);
    });
  });

  it('are refused under both their name and their former name', () => {
    const store = { ...stores.a, maintenanceKeyFile: 'new.key', keeperKeyFile: 'old.key' };
    expect(() => load({ stores: { a: store } })).toThrow(
      'stores.a.keeperKeyFile is the former name of maintenanceKeyFile: give only one of them.',
    );
    expect(() => load({ workers: { maintenance: { stores: ['a'] }, keeper: { stores: ['b'] } } })).toThrow(
      'workers.keeper.stores is the former name of workers.maintenance.stores',
    );
    expect(() => load({}, { [VARIABLE]: 'a', [FORMER_VARIABLE]: 'b' })).toThrow(
      `(of the variable ${FORMER_VARIABLE}) is the former name`,
    );
  });
});

describe('the settings of the policy', () => {
  const withCluster = (settings: object): ConfigurationInput => ({
    clusters: { prod: { store: 'a', ...settings } },
  });
  const withMaintenance = (maintenance: object): ConfigurationInput => ({
    stores: { a: { ...stores.a, maintenance } },
  });

  it.each(['rpo', 'objective'])('take the RPO from %s', (name) => {
    expect(load(withCluster({ [name]: '2h' })).clusters['prod']!.objectiveSeconds).toBe(7200);
  });

  it.each(['recoveryWindow', 'keepFollowed'])('take the recovery window from %s', (name) => {
    expect(load(withMaintenance({ [name]: '2d' })).stores['a']!.maintenance.recoveryWindow).toBe(172_800_000);
  });

  it('are refused under both their name and their former name', () => {
    expect(() => load(withCluster({ rpo: '2h', objective: '2h' }))).toThrow(
      'clusters.prod.objective is the former name of rpo',
    );
    expect(() => load(withMaintenance({ recoveryWindow: '2d', keepFollowed: '2d' }))).toThrow(
      'stores.a.maintenance.keepFollowed is the former name of recoveryWindow',
    );
  });
});
