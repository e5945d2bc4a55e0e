import {
  confirmationFlag,
  flagOption,
  toFlagName,
  listOption,
  asRequired,
  valueOption,
  toEnvVariableName,
  withDefault,
} from './option.ts';
import { resolveOptions, normalizeBooleanFlags } from './resolve-options.ts';
import { parseWholeNumber } from './value-parsers.ts';

const options = {
  store: asRequired(valueOption('STORE', 'where the store is')),
  endpoints: withDefault(
    listOption('URL', 'where etcd is', undefined, { commas: true, alsoEnv: ['ETCDCTL_ENDPOINTS'] }),
    ['127.0.0.1:2379'],
  ),
  label: listOption('K=V', 'labels'),
  bumpRevision: valueOption('N', 'by how much', parseWholeNumber),
  json: flagOption('JSON'),
  yes: confirmationFlag('do it'),
} as const;

const given = (typed: Readonly<Record<string, unknown>>) => ({
  getOptionValue: (name: string) => typed[name],
});

function settled(
  typed: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string>> = {},
) {
  return resolveOptions(options, given({ store: 's', ...typed }), environment).values;
}

describe('the names of options', () => {
  it("are derived from the option's key", () => {
    expect([toFlagName('initialAdvertisePeerUrls'), toEnvVariableName('initialAdvertisePeerUrls')]).toEqual([
      '--initial-advertise-peer-urls',
      'ETCD_KLOSET_INITIAL_ADVERTISE_PEER_URLS',
    ]);
    expect([toFlagName('store'), toEnvVariableName('store')]).toEqual(['--store', 'ETCD_KLOSET_STORE']);
  });
});

describe('resolveOptions', () => {
  it('prefers the command line to the environment, and the environment to the default', () => {
    const environment = { ETCD_KLOSET_BUMP_REVISION: '7' };
    expect(settled({ bumpRevision: '5' }, environment).bumpRevision).toBe(5);
    expect(settled({}, environment).bumpRevision).toBe(7);
    expect(settled({}).bumpRevision).toBeUndefined();
    expect(settled({}).endpoints).toEqual(['127.0.0.1:2379']);
  });

  it('accepts pasted endpoint lists, and strips a trailing line ending from variables', () => {
    const pasted = 'a:1,\n  b:2; c:3\n';
    expect(settled({}, { ETCDCTL_ENDPOINTS: pasted }).endpoints).toEqual(['a:1', 'b:2', 'c:3']);
    expect(settled({ endpoints: ['a:1 b:2,'] }).endpoints).toEqual(['a:1', 'b:2']);
    const { store } = resolveOptions(options, given({}), { ETCD_KLOSET_STORE: '/srv/my backups\r\n' }).values;
    expect(store).toBe('/srv/my backups');
  });

  it('prefers our own variables to those of etcdctl', () => {
    const etcdctl = { ETCDCTL_ENDPOINTS: 'a:1,b:2' };
    expect(settled({}, etcdctl).endpoints).toEqual(['a:1', 'b:2']);
    expect(settled({}, { ...etcdctl, ETCD_KLOSET_ENDPOINTS: 'c:3' }).endpoints).toEqual(['c:3']);
  });

  it('counts an empty variable as not set', () => {
    expect(settled({}, { ETCD_KLOSET_ENDPOINTS: '', ETCDCTL_ENDPOINTS: 'a:1' }).endpoints).toEqual(['a:1']);
    expect(() => resolveOptions(options, given({}), { ETCD_KLOSET_STORE: '' })).toThrow('--store is missing');
  });

  it('splits lists at commas in the environment, and on the command line only for options that allow it', () => {
    expect(settled({ endpoints: ['a:1, b:2', 'c:3'] }).endpoints).toEqual(['a:1', 'b:2', 'c:3']);
    expect(settled({ label: ['note=a,b'] }).label).toEqual(['note=a,b']);
    expect(settled({}, { ETCD_KLOSET_LABEL: 'a=1,b=2' }).label).toEqual(['a=1', 'b=2']);
  });

  it.each([
    ['1', true],
    ['true', true],
    ['YES', true],
    ['0', false],
    ['false', false],
    ['off', false],
  ])('parses the flag value %s in the environment', (text, expected) => {
    expect(settled({}, { ETCD_KLOSET_JSON: text }).json).toBe(expected);
  });

  it('reads confirmations only from the command line', () => {
    expect(settled({}, { ETCD_KLOSET_YES: '1' }).yes).toBeUndefined();
    expect(settled({ yes: true }).yes).toBe(true);
  });

  it('lets the command line switch a flag of the environment off', () => {
    expect(settled({ json: false }, { ETCD_KLOSET_JSON: '1' }).json).toBe(false);
  });

  it('names the invalid or missing flag or variable', () => {
    expect(() => settled({}, { ETCD_KLOSET_JSON: 'maybe' })).toThrow(
      'ETCD_KLOSET_JSON maybe is neither true nor false',
    );
    expect(() => settled({ bumpRevision: 'x' })).toThrow('--bump-revision x is not a whole number');
    expect(() => resolveOptions(options, given({}), {})).toThrow('--store is missing: where the store is');
  });

  it('does not echo a value that may be a misplaced secret', () => {
    expect(() => settled({ bumpRevision: 'my secret phrase' })).toThrow(
      /^--bump-revision is not a whole number$/,
    );
  });

  it('reports the source of each value', () => {
    const { sourceOf } = resolveOptions(options, given({ store: 's' }), { ETCD_KLOSET_JSON: '1' });
    expect([sourceOf('store'), sourceOf('json'), sourceOf('label')]).toEqual([
      'command line',
      'environment',
      'default',
    ]);
  });
});

const flags = new Set(['--json', '--insecure-transport']);

describe('normalizeBooleanFlags', () => {
  it('rewrites etcdctl-style --flag=true and --flag=false', () => {
    expect(normalizeBooleanFlags(['backup', '--json=true', '--insecure-transport=false'], flags)).toEqual([
      'backup',
      '--json',
      '--no-insecure-transport',
    ]);
  });

  it('leaves other options and everything after -- unchanged', () => {
    const words = ['--label=true', 'a=false', '--json=maybe', '--', '--json=false'];
    expect(normalizeBooleanFlags(words, flags)).toEqual(words);
  });
});
