import { PlatformError } from '../errors.ts';
import { toEditableDefinition, parseDefinition } from './parse-definition.ts';

const right = { name: 'prod', store: 'main', endpoints: ['a:2379'] };

function listProblems(given: unknown): string[] {
  try {
    parseDefinition(given);
    return [];
  } catch (error) {
    if (!(error instanceof PlatformError) || error.code !== 'cluster.invalid') throw error;
    expect(error.message).not.toContain('s3cret');
    return error.problems.map(({ path, message }) => `${path} ${message}`);
  }
}

describe('a definition', () => {
  it('needs a name, a store and endpoints', () => {
    expect(parseDefinition(right)).toEqual({
      ...right,
      onlyEndpoints: false,
      tls: undefined,
      auth: undefined,
      schedule: undefined,
      objectiveSeconds: undefined,
      labels: {},
      proof: 'all',
      requireProof: false,
      attach: undefined,
      origin: 'store',
    });
  });

  it('can be submitted again as it was read', () => {
    const whole = {
      ...right,
      onlyEndpoints: true,
      tls: { caFile: 'a/ca.crt', certFile: 'a/c', keyFile: 'a/k', serverName: 'x', insecureSkipVerify: true },
      auth: { user: 'u', passwordFile: 'a/p' },
      schedule: { cron: '0 * * * *', timeZone: 'Europe/Berlin', jitterSeconds: 5, paused: true },
      objectiveSeconds: 3600,
      followSeconds: 60,
      labels: { team: 'a' },
      proof: 'source' as const,
      requireProof: true,
      attach: ['a/pki.yaml'],
    };
    const parsed = parseDefinition(whole);
    expect(toEditableDefinition(parsed)).toEqual(whole);
    expect(parseDefinition(toEditableDefinition(parsed))).toEqual(parsed);
    expect(parseDefinition(JSON.parse(JSON.stringify(toEditableDefinition(parseDefinition(right)))))).toEqual(
      parseDefinition(right),
    );
  });

  it.each<[object | string | null, string]>([
    [{ endpoints: undefined, followSeconds: 60 }, 'endpoints is required with '],
    [{ endpoints: [], schedule: { cron: '0 * * * *' } }, 'endpoints is required with '],
    [{ endpoints: ['http://u:s3cret@a:1'] }, 'endpoints[0] is not an endpoint of etcd.'],
    [{ endpoints: Array(51).fill('a:1') }, 'endpoints has more than 50 entries.'],
    [{ endpoints: [1] }, 'endpoints[0] is not a text: put it in quotes.'],
    [{ name: '' }, 'name is empty.'],
    [{ name: 'a\nb' }, 'name is not a valid cluster name'],
    [{ name: 'x'.repeat(201) }, 'name has more than 200 characters.'],
    [{ store: 's3cret!' }, 'store does not have the required format.'],
    [{ password: 's3cret' }, 'password is not a key here'],
    [{ auth: { user: 'u', password: 's3cret' } }, 'auth.password is not a key here.'],
    [{ auth: { user: 'u', passwordEnv: 'S', passwordFile: 'p' } }, 'auth.passwordEnv is not a key here'],
    [
      { auth: { user: 'u', passwordFile: '/etc/shadow' } },
      'auth.passwordFile is not the name of a file below secrets.folder',
    ],
    [{ auth: { user: 'u', passwordFile: 'a/../../b' } }, 'auth.passwordFile is not the name of a file'],
    [{ tls: { caFile: './a' } }, 'tls.caFile is not the name of a file'],
    [{ tls: { caFile: 'a//b' } }, 'tls.caFile is not the name of a file'],
    [{ tls: { caFile: 'a\0b' } }, 'tls.caFile is not the name of a file'],
    [{ tls: { certFile: 'a' } }, 'tls needs both certFile and keyFile'],
    [{ attach: ['a', '/etc/shadow'] }, 'attach[1] is not the name of a file below secrets.folder'],
    [{ attach: ['a/ca.crt', 'b/ca.crt'] }, 'attach has two files with the same name'],
    [{ origin: 'configuration' }, 'origin is not a key here'],
    [{ proof: 's3cret' }, 'proof is not one of all, source, none.'],
    [{ schedule: { cron: '* * * * * *' } }, 'schedule.cron is not a cron expression of five fields'],
    [{ schedule: { cron: '0 * * * *', timeZone: 's3cret' } }, 'schedule.timeZone is not a known time zone'],
    [
      { schedule: { cron: '0 * * * *', jitterSeconds: 86_401 } },
      'schedule.jitterSeconds is more than 86400.',
    ],
    [{ objectiveSeconds: 1.5 }, 'objectiveSeconds is not a whole number.'],
    [{ labels: { a: 1 } }, 'labels.a is not a text: put it in quotes.'],
    [{ labels: { a: 'x'.repeat(501) } }, 'labels.a has more than 500 characters.'],
    ['s3cret', ' is not a map of keys and values.'],
    [null, ' has no value.'],
  ])('is refused with %j', (part, sentence) => {
    const given: unknown = typeof part === 'object' && part !== null ? { ...right, ...part } : part;
    expect(listProblems(given).join('\n')).toContain(sentence);
  });

  it('is refused with all of its mistakes at once', () => {
    expect(listProblems({ endpoints: ['x'], labels: 1, more: 2 })).toHaveLength(5);
  });
});
