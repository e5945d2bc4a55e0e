import { buildBboltFile, buildEtcdFile, type Row, encodeRow, type Write } from '../testing/etcd-file.ts';
import { scanInSlices, ScratchFolder } from '../testing/scanned-file.ts';
import { type KubernetesFindings } from './scan-result.ts';
import { parseEncryptionPrefix, isEncrypted, isKubernetesSnapshot } from './classify-kubernetes-rows.ts';

let scratch: ScratchFolder;
beforeAll(() => (scratch = new ScratchFolder()));
afterAll(() => scratch.remove());

function findings(file: Uint8Array): KubernetesFindings | undefined {
  const { analysis } = scanInSlices(scratch, file);
  if (!analysis.decoded) throw new Error(analysis.reason);
  return analysis.kubernetes;
}
type KeyWrite = readonly [key: string, value: string | undefined];
const writes = (...rows: readonly KeyWrite[]): Write[] =>
  rows.map(([key, value], i) => ({ main: 2 + i, key, value }));

/** The start of a protobuf-encoded object of a built-in kind, which is all that the scan reads. */
function builtIn(apiVersion: string, kind: string): string {
  const sized = (tag: string, text: string): string => `${tag}${String.fromCharCode(text.length)}${text}`;
  return `k8s\0${sized('\n', sized('\n', apiVersion) + sized('\x12', kind))}\x12\x02ab`;
}
const POD = builtIn('v1', 'Pod');
const ROUTE = '{"apiVersion":"networking.example.net/v1","kind":"Route","metadata":{}}\n';

describe('the Kubernetes findings of a scan', () => {
  it('count its keys, and its encrypted values by provider and key, with their resources', () => {
    const file = buildEtcdFile(
      writes(
        ['/registry/secrets/default/a', 'k8s:enc:aescbc:v1:key1:\x01\x02'],
        ['/registry/secrets/default/b', 'k8s:enc:aescbc:v1:key1:\x03'],
        ['/registry/configmaps/default/c', 'k8s:enc:aescbc:v1:key1:\x04'],
        ['/registry/secrets/default/d', 'k8s:enc:kms:v2:cloud:\x05'],
        ['/registry/secrets/default/e', 'k8s\x00plain'],
        ['/registry/secrets/default/a', undefined],
        ['/other/secrets/x', 'k8s:enc:aescbc:v1:key9:\x01'],
        ['/registryx', 'k8s:enc:aescbc:v1:key9:\x01'],
      ),
    );
    const found = findings(file)!;
    expect(found.keys).toBe(6);
    expect(found.prefixes).toEqual(['/registry']);
    expect(found.encrypted).toHaveLength(2);
    expect(found.encrypted).toEqual(
      expect.arrayContaining([
        { provider: 'aescbc', key: 'key1', resources: ['secrets', 'configmaps'], values: 3 },
        { provider: 'kms', key: 'cloud', resources: ['secrets'], values: 1 },
      ]),
    );
  });

  it('are absent when no key belongs to Kubernetes', () => {
    expect(findings(buildEtcdFile(writes(['/other', 'k8s:enc:aescbc:v1:key1:x'])))).toBeUndefined();
  });

  it('use only the key of a row that is not in etcd’s canonical encoding', () => {
    const [key, value] = encodeRow({
      main: 2,
      key: '/registry/secrets/a',
      value: 'k8s:enc:aescbc:v1:key1:x',
    });
    const odd: Row = [key, Buffer.concat([value, Buffer.of(0x38, 1)])];
    expect(findings(buildBboltFile({ key: [odd] }))).toEqual({
      keys: 1,
      prefixes: ['/registry'],
      encrypted: [],
    });
  });

  it('stay bounded when every value names a different encryption key', () => {
    const rows = Array.from(
      { length: 1500 },
      (_, i) => [`/registry/secrets/${i}`, `k8s:enc:x:v1:key-${i}:y`] as const,
    );
    const { keys, encrypted } = findings(buildEtcdFile(writes(...rows)))!;
    expect(keys).toBe(1500);
    expect(encrypted).toHaveLength(1001);
    expect(encrypted.reduce((sum, { values }) => sum + values, 0)).toBe(1500);
    const rest = { provider: 'other', key: '', resources: [''], values: 500 };
    expect(encrypted.find(({ provider }) => provider === 'other')).toEqual(rest);
  });
});

describe('the prefix of an API server', () => {
  const prefixes = (...rows: readonly KeyWrite[]): readonly string[] | undefined =>
    findings(buildEtcdFile(writes(...rows)))?.prefixes;

  it.each([
    ['/own', '/own/pods/default/web', POD],
    ['/clusters/a', '/clusters/a/pods/default/web', POD],
    ['/', '/pods/default/web', POD],
    ['/events', '/events/events/default/e', builtIn('v1', 'Event')],
    ['/own', '/own/minions/node-1', builtIn('v1', 'Node')],
    ['/own', '/own/services/specs/default/web', builtIn('v1', 'Service')],
    ['/own', '/own/services/endpoints/default/web', builtIn('v1', 'Endpoints')],
    ['/own', '/own/oauth/clients/console', builtIn('oauth.openshift.io/v1', 'OAuthClient')],
    ['/own', '/own/networkpolicies/default/p', builtIn('networking.k8s.io/v1', 'NetworkPolicy')],
    ['/own', '/own/storageclasses/fast', builtIn('storage.k8s.io/v1', 'StorageClass')],
    [
      '/own',
      '/own/apiextensions.k8s.io/customresourcedefinitions/a',
      builtIn('apiextensions.k8s.io/v1', 'CustomResourceDefinition'),
    ],
    ['/own', '/own/networking.example.net/routes/default/r', ROUTE],
    ['/own', '/own/secrets/default/s', 'k8s:enc:aescbc:v1:key1:\x01'],
    ['/kubernetes.io', '/kubernetes.io/anything', 'x'],
    ['/openshift.io', '/openshift.io/anything', 'x'],
  ])('is detected as %s from the key %s', (prefix, key, value) => {
    expect(prefixes([key, value])).toEqual([prefix]);
  });

  it.each([
    ['a value that only begins like one of Kubernetes', '/app/pods/web', 'k8s\0 is what we run'],
    ['the bare word k8s', '/app/pods/default/web', 'k8s'],
    ['what only begins like an encrypted value', '/app/secrets/a/b', 'k8s:enc: is how it begins'],
    [
      'an encrypted value outside any resource path',
      '/app/backup-of-a-secret',
      'k8s:enc:aescbc:v1:key1:\x01',
    ],
    ['a Kubernetes object stored under another path', '/app/cache/web', POD],
    ['a manifest that an application stores', '/app/manifests/route', ROUTE],
    [
      'similar JSON of another program',
      '/calico/resources/v3/projectcalico.org/ippools/a',
      '{"kind":"IPPool","apiVersion":"projectcalico.org/v3","metadata":{}}',
    ],
    ['a key without a leading slash', 'own/pods/default/web', POD],
    ['a prefix that is too long for a record', `/${'x'.repeat(300)}/pods/default/web`, POD],
  ])('is not inferred from %s', (_, key, value) => {
    expect(prefixes([key, value], ['/app/a', 'b'])).toBeUndefined();
  });

  it('is detected for each of several API servers, ignoring unrelated keys', () => {
    const found = findings(
      buildEtcdFile(
        writes(
          ['/kubernetes.io/secrets/a/b', 'k8s:enc:aescbc:v1:1:x'],
          ['/openshift.io/oauth/accesstokens/t', 'k8s:enc:aescbc:v1:1:y'],
          ['/tenant-a/pods/default/web', POD],
          ['/tenant-b/pods/default/web', POD],
          ['/tenant-c/app', 'x'],
        ),
      ),
    );
    expect(found).toEqual({
      keys: 4,
      prefixes: ['/kubernetes.io', '/openshift.io', '/tenant-a', '/tenant-b'],
      encrypted: [{ provider: 'aescbc', key: '1', resources: ['secrets', 'oauth'], values: 2 }],
    });
  });

  it('also applies to rows that precede the row that revealed it', () => {
    const found = findings(
      buildEtcdFile(
        writes(
          ['/clusters/a/pods/default/old', undefined],
          ['/clusters/a/networking.example.net/routes/default/r', 'k8s:enc:kms:v2:cloud:x'],
          ['/clusters/notes', 'not of Kubernetes'],
          ['/clusters/a/health', 'x'],
          ['/clusters/a/pods/default/web', POD],
          ['/clusters/a/pods/default/web', undefined],
        ),
      ),
    );
    expect(found).toEqual({
      keys: 5,
      prefixes: ['/clusters/a'],
      encrypted: [{ provider: 'kms', key: 'cloud', resources: ['networking.example.net'], values: 1 }],
    });
  });
});

it('isKubernetes is true if a snapshot has keys of an API server, also for records without prefixes', () => {
  expect(isKubernetesSnapshot({ kubernetes: { keys: 3, encrypted: [] } })).toBe(true);
  expect(isKubernetesSnapshot({ kubernetes: { keys: 3, prefixes: ['/own'], encrypted: [] } })).toBe(true);
  expect(isKubernetesSnapshot({ kubernetes: { keys: 0, encrypted: [] } })).toBe(false);
  expect(isKubernetesSnapshot({})).toBe(false);
});

describe('the prefix of an encrypted value', () => {
  const read = (key: string, value: string): unknown => {
    const bytes = Buffer.from(`..${key}${value}..`, 'latin1');
    const middle = 2 + key.length;
    return parseEncryptionPrefix(
      bytes,
      { start: 2 + '/registry/'.length, end: middle },
      { start: middle, end: bytes.length - 2 },
    );
  };

  it.each([
    ['k8s:enc:aesgcm:v1:key2:data:with:colons', { provider: 'aesgcm', key: 'key2' }],
    ['k8s:enc:kms:v2:my-plugin:', { provider: 'kms', key: 'my-plugin' }],
    // These are not in Kubernetes' format, so no part of the value may be copied into the record.
    ['k8s:enc:secretbox', { provider: 'unknown', key: 'unknown' }],
    ['k8s:enc:', { provider: 'unknown', key: 'unknown' }],
    ['k8s:enc:my secret value', { provider: 'unknown', key: 'unknown' }],
    [`k8s:enc:p:v1:${'k'.repeat(400)}:x`, { provider: 'unknown', key: 'unknown' }],
  ])('yields the provider and key name of %s', (value, expected) => {
    expect(read('/registry/secrets/ns/x', value)).toEqual({ ...expected, resource: 'secrets' });
  });

  it.each(['', 'k8s:enc', 'K8s:enc:aescbc:v1:key1:x', 'xk8s:enc:aescbc:v1:key1:x'])(
    'is absent from %j',
    (value) => {
      const bytes = Buffer.from(`.${value}.`);
      expect(isEncrypted(bytes, 1, bytes.length - 1)).toBe(false);
    },
  );

  it('is attributed to the resource in the key', () => {
    const of = (key: string): string => (read(key, 'k8s:enc:a:v1:b:') as { resource: string }).resource;
    expect(of('/registry/stable.example.com/crontabs/ns/x')).toBe('stable.example.com');
    expect(of('/registry/secrets')).toBe('secrets');
    expect(of('/registry/')).toBe('');
  });
});
