import { type Configuration } from '../config/configuration.ts';
import { buildConfigurationFromObject } from '../config/load-configuration.ts';
import { type ConfigurationInput } from '../config/schema/file-schema.ts';
import { createLogger } from '../logs/logger.ts';
import { type ServiceName } from './boot.ts';
import { requireUsableConfigurationFile, logStartup } from './startup-checks.ts';

interface Line {
  readonly level: string;
  readonly msg: string;
  readonly advice?: string;
  readonly names?: readonly string[];
}

function collectWarnings(
  service: ServiceName,
  input: ConfigurationInput,
  config: Configuration = buildConfigurationFromObject(input),
): Line[] {
  const lines: Line[] = [];
  const log = createLogger({
    service,
    level: 'info',
    destination: { write: (line: string) => lines.push(JSON.parse(line) as Line) },
  });
  logStartup({ service, config, log });
  return lines.filter(({ level }) => level === 'warn');
}

it('an empty configuration file is refused by services that need one, and the others warn', () => {
  const config = { ...buildConfigurationFromObject({}), file: '/etc/etcd-kloset.yaml', isFileEmpty: true };
  for (const service of ['api', 'snapshot-worker', 'storage-writer', undefined] as const) {
    expect(() => requireUsableConfigurationFile(config, service)).toThrow(
      'The configuration /etc/etcd-kloset.yaml has a mistake:\n  line 1, column 1: The file is empty',
    );
  }
  expect(() => requireUsableConfigurationFile(buildConfigurationFromObject({}), 'api')).not.toThrow();
  for (const service of ['chunk-worker', 'embedded'] as const) {
    requireUsableConfigurationFile(config, service);
    expect(collectWarnings(service, {}, config).map(({ msg }) => msg)).toContainEqual(
      expect.stringContaining('The file is empty'),
    );
  }
});

it('a retention policy that keeps nothing is a mistake wherever it is', () => {
  const build = () =>
    buildConfigurationFromObject({
      stores: {
        main: {
          url: '/srv/etcd',
          retention: { keepWithin: '0d' },
          retentionFor: [{ labels: { a: 'b' }, keepWithin: '0h', keepLast: 0 }],
        },
        other: { url: '/srv/other', retention: { keepWithin: '0d', keepDaily: 7 } },
      },
      clusters: { own: { store: 'other', endpoints: ['h:1'], retention: { keepWithin: '0y0m0d' } } },
    });
  expect(build).toThrow('The configuration has 3 mistakes:');
});

it('clusters whose names look the same are reported', () => {
  const cluster = { store: 'main', endpoints: ['127.0.0.1:1'] };
  const stores = { main: { url: '/srv/etcd' } };
  const reported = (...names: string[]): string[] =>
    collectWarnings('storage-writer', {
      stores,
      clusters: Object.fromEntries(names.map((name) => [name, cluster])),
    }).map(({ msg }) => msg);
  expect(reported('Größe', 'Gro\u0308ße')).toEqual([expect.stringContaining('look the same')]);
  expect(reported('Größe', 'Große')).toEqual([]);
});

describe('the startup log of services that send passwords', () => {
  const definitions = { publicKeyFile: '/keys/signing.key.pub' };
  const warned = (service: ServiceName, input: ConfigurationInput): boolean =>
    collectWarnings(service, input).some(({ advice }) => advice?.includes('definitions.publicKeyFile'));

  it.each([
    ['api', true],
    ['embedded', true],
    ['snapshot-worker', true],
    ['chunk-worker', false],
    ['storage-writer', false],
  ] as const)(
    'of %s warns of who can redirect the passwords (%s), unless definitions are signed',
    (service, isConcerned) => {
      expect(warned(service, {})).toBe(isConcerned);
      expect(warned(service, { definitions })).toBe(false);
    },
  );
});
