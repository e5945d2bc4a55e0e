import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Configuration } from './configuration.ts';
import { loadConfiguration } from './load-configuration.ts';
import { ConfigurationFolder } from './spec-support/configuration-folder.ts';

let folder: ConfigurationFolder;
beforeEach(() => {
  folder = new ConfigurationFolder();
});
afterEach(() => folder.remove());

const CLEAN = `redis:
  url: redis://127.0.0.1:6379
stores:
  main:
    url: file:///srv/etcd
clusters:
  Größe:
    store: main
    endpoints:
      - 10.0.0.1:2379
    labels: { note: 'a:\u00a0b' }
`;
const ODD = '\u00a0';

function load(bytes: Buffer): Configuration {
  const file = path.join(folder.path, 'etcd-kloset.yaml');
  writeFileSync(file, bytes);
  return loadConfiguration(file, {});
}

describe('a pasted configuration', () => {
  it.each([
    ['in UTF-16, as PowerShell writes it', Buffer.from(`\ufeff${CLEAN}`, 'utf16le')],
    ['in big-endian UTF-16', Buffer.from(`\ufeff${CLEAN}`, 'utf16le').swap16()],
    ['in UTF-8 with a byte order mark', Buffer.from(`\ufeff${CLEAN}`)],
    ['with line ends of old Macs', Buffer.from(CLEAN.replaceAll('\n', '\r'))],
    ['with line ends of Windows', Buffer.from(CLEAN.replaceAll('\n', '\r\n'))],
    ['with a no-break space behind its colons', Buffer.from(CLEAN.replaceAll(/^( *[\w]+:) /gm, `$1${ODD}`))],
    ['with a no-break space behind sections', Buffer.from(CLEAN.replaceAll(/:$/gm, `:${ODD}`))],
    [
      'indented with no-break spaces',
      Buffer.from(CLEAN.replaceAll(/^ +/gm, (spaces) => ODD.repeat(spaces.length))),
    ],
    ['with a no-break space behind a dash', Buffer.from(CLEAN.replace('- 10', `-${ODD}10`))],
    ['with a no-break space behind values', Buffer.from(CLEAN.replaceAll(/(\w)$/gm, `$1${ODD}`))],
    [
      'with a character that cannot be seen before a key',
      Buffer.from(CLEAN.replace('stores', '\u200bstores')),
    ],
    ['in the fence of a chat', Buffer.from(`\`\`\`yaml\n${CLEAN}\`\`\`\n`)],
  ])('is read like a clean one when it is saved %s', (_, bytes) => {
    expect(load(bytes)).toEqual(load(Buffer.from(CLEAN)));
  });
});

describe('a configuration that cannot be read as it was saved', () => {
  it('names the line of invalid UTF-8', () => {
    expect(() => load(Buffer.from(CLEAN, 'latin1'))).toThrow(
      'line 7, column 5: This character is not in UTF-8: save the file as UTF-8.',
    );
  });

  it('is recognized as empty', () => {
    for (const text of ['', '\n \n', '\ufeff']) expect(load(Buffer.from(text)).isFileEmpty).toBe(true);
    expect(load(Buffer.from('# all defaults\n')).isFileEmpty).toBe(false);
    // /dev/null means that no file is intended.
    expect(loadConfiguration('/dev/null', {}).isFileEmpty).toBe(false);
  });

  it('reports typographic quotes', () => {
    expect(folder.loadErrorLines('stores:\n  main:\n    url: “/srv/etcd”\n')).toEqual([
      'line 3, column 5: stores.main.url is in typographic quotes: use plain quotes, or none.',
    ]);
  });

  it('reports only the first errors of an unrelated file', () => {
    const mistakes = folder.loadErrorLines('a: b: c\n'.repeat(100));
    expect(mistakes).toHaveLength(21);
    expect(mistakes.at(-1)).toMatch(/^and \d+ more$/);
  });
});

it('a line ending at the end of a variable is no part of its value', () => {
  const { clusters, redis } = folder.load(
    'stores: { main: { url: /m } }\nclusters: { c: { store: main, endpoints: ["${HOST}:2379"] } }',
    { HOST: '10.0.0.1\n', REDIS_URL: 'redis://:password@host:6379/1\r\n' },
  );
  expect(clusters['c']?.endpoints).toEqual(['10.0.0.1:2379']);
  expect(redis.url).toBe('redis://:password@host:6379/1');
});
