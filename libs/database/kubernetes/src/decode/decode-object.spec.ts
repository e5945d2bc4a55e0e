import { readFileSync } from 'node:fs';
import path from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { type Json, type JsonObject, toJson } from '../json.ts';
import { decodeObject, decodeObjectMetadata, readObjectType } from './decode-object.ts';

interface Fixture {
  readonly protobuf: string;
  readonly json: Json;
}

/** Objects encoded by Go's own encoders, keyed by release and kind. See fields/README.md. */
const written = JSON.parse(
  zstdDecompressSync(
    readFileSync(path.join(import.meta.dirname, '../spec-support/objects.json.zst')),
  ).toString(),
) as Readonly<Record<string, Fixture>>;

function loadFixture(name: string): Buffer {
  return Buffer.from(written[name]!.protobuf, 'hex');
}

/**
 * These kinds are requests, responses or parts of other objects. They are never stored in etcd on their own.
 */
const NEVER_IN_ETCD =
  /core\.v1\.(WatchEvent|PodStatusResult)|openshift\.io\.\S*\.(Scale|BinaryBuildRequestOptions|PodProxyOptions|DockerImage|UserOAuthAccessToken)$/;

/** Fields that existed for a release or two and have since been removed. */
const GONE = [
  'deviceClassName',
  'selectors',
  'workloadRef',
  'resources',
  'nodeAllocatableResourceMappings',
  'nodeAllocatableResourceClaimStatuses',
  'volumeHealth',
];

it('the decoder decodes every Kubernetes and OpenShift kind to the same JSON as Go', () => {
  const names = Object.keys(written).filter((name) => !NEVER_IN_ETCD.test(name));
  expect(names.length).toBeGreaterThan(950);
  for (const name of names) {
    const found = decodeObject(loadFixture(name));
    const { status, ...rest } = written[name]!.json as JsonObject;
    // The newest release prints an empty status even if the older release had no status field.
    const isLater = !name.startsWith('HEAD/') && toJson(status ?? null) === '{}';
    expect([name, found?.object]).toStrictEqual([name, isLater ? rest : written[name]!.json]);
    for (const field of found!.unknownFields) expect(GONE).toContain(field.split('.').at(-1));
  }
});

it('the metadata of every kind is the same when it is decoded alone, except that it lacks managedFields', () => {
  for (const name of Object.keys(written).filter((each) => !NEVER_IN_ETCD.test(each))) {
    const { apiVersion, kind, metadata = {} } = decodeObject(loadFixture(name))!.object;
    const { managedFields: _, ...otherFields } = metadata as JsonObject;
    expect([name, decodeObjectMetadata(loadFixture(name))]).toEqual([
      name,
      { apiVersion, kind, metadata: otherFields },
    ]);
  }
});

describe('decoding a value', () => {
  const pod = loadFixture('HEAD/core.v1.Pod');

  it('reports its apiVersion, kind and encoding', () => {
    expect(decodeObject(pod)).toMatchObject({ apiVersion: 'v1', kind: 'Pod', encoding: 'protobuf' });
    expect(readObjectType(pod)).toEqual({ apiVersion: 'v1', kind: 'Pod' });
    expect(Object.keys(decodeObject(pod)!.object)).toEqual([
      'apiVersion',
      'kind',
      'metadata',
      'spec',
      'status',
    ]);
  });

  it('reports only the type if the kind is unknown', () => {
    const later = encodeObject('example.k8s.io/v9', 'Thing', field(1, field(1, 'x')));
    expect(decodeObject(later)).toBeUndefined();
    expect(readObjectType(later)).toEqual({ apiVersion: 'example.k8s.io/v9', kind: 'Thing' });
  });

  it('reports the paths of fields that were added in a later release', () => {
    const spec = Buffer.concat([field(900, 'x'), field(2, field(901, 'y')), field(2, field(901, 'z'))]);
    const found = decodeObject(
      encodeObject('v1', 'Pod', Buffer.concat([field(1, field(1, 'web')), field(2, spec)])),
    );
    expect(found?.unknownFields).toEqual(['spec.#900', 'spec.containers.#901']);
    expect(found?.object).toMatchObject({ metadata: { name: 'web' }, spec: { containers: [{}, {}] } });
  });

  it('reports a field that Kubernetes has removed only if it has a value', () => {
    const unknownFields = ['', 'prod'].map(
      (clusterName) =>
        decodeObject(encodeObject('v1', 'Pod', field(1, field(15, clusterName))))?.unknownFields,
    );
    expect(unknownFields).toEqual([[], ['metadata.clusterName']]);
  });

  it('returns undefined for a truncated value or one that is not an object', () => {
    for (let end = 0; end < pod.length; end += 7)
      expect(() => decodeObject(pod.subarray(0, end))).not.toThrow();
    expect(decodeObject(pod.subarray(0, -1))).toBeUndefined();
    for (const text of [
      '',
      'k8s',
      'k8s\0',
      'k8s\0 is what we run',
      '{',
      '{}',
      '[]',
      '{"kind":"A"}',
      'null',
      '\xff',
    ])
      expect([text, decodeObject(Buffer.from(text)), readObjectType(Buffer.from(text))]).toEqual([
        text,
        undefined,
        undefined,
      ]);
  });

  it('recognizes an encrypted value', () => {
    expect(readObjectType(Buffer.from('k8s:enc:aescbc:v1:key1:x'))).toBe('encrypted');
    expect(decodeObject(Buffer.from('k8s:enc:aescbc:v1:key1:x'))).toBeUndefined();
  });

  it('accepts map keys that are special in JavaScript', () => {
    const entry = Buffer.concat([field(1, '__proto__'), field(2, 'x')]);
    const found = decodeObject(encodeObject('v1', 'ConfigMap', field(2, entry)));
    expect(toJson(found!.object['data']!)).toBe('{"__proto__":"x"}');
  });
});

describe('a custom resource', () => {
  it('is decoded from JSON without rounding large integers', () => {
    const text =
      '{"apiVersion":"example.com/v1","kind":"Widget","spec":{"size":9007199254740993,"part":0.1,"id":"12345678901234567890"}}';
    const found = decodeObject(Buffer.from(text));
    expect(found).toMatchObject({ apiVersion: 'example.com/v1', kind: 'Widget', encoding: 'json' });
    expect(toJson(found!.object)).toBe(text);
  });

  it('has its definition converted from the stored v1beta1 to v1, as kubectl shows it', () => {
    const schema = { openAPIV3Schema: { type: 'object' } };
    const column = { name: 'Size', type: 'integer' };
    const stored = {
      kind: 'CustomResourceDefinition',
      apiVersion: 'apiextensions.k8s.io/v1beta1',
      metadata: { name: 'a' },
      spec: {
        group: 'example.com',
        version: 'v1',
        scope: 'Namespaced',
        preserveUnknownFields: false,
        validation: schema,
        additionalPrinterColumns: [{ ...column, JSONPath: '.spec.size' }],
        versions: [
          { name: 'v1', served: true, storage: true },
          { name: 'v1beta1', served: true, storage: false },
        ],
        conversion: {
          strategy: 'Webhook',
          webhookClientConfig: { caBundle: 'eA==' },
          conversionReviewVersions: ['v1'],
        },
      },
    };
    const shared = { schema, additionalPrinterColumns: [{ ...column, jsonPath: '.spec.size' }] };
    expect(decodeObject(Buffer.from(JSON.stringify(stored)))?.object).toEqual({
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'a' },
      spec: {
        group: 'example.com',
        scope: 'Namespaced',
        versions: [
          { name: 'v1', served: true, storage: true, ...shared },
          { name: 'v1beta1', served: true, storage: false, ...shared },
        ],
        conversion: {
          strategy: 'Webhook',
          webhook: { clientConfig: { caBundle: 'eA==' }, conversionReviewVersions: ['v1'] },
        },
      },
    });
  });

  it('is rejected if it is nested too deeply', () => {
    const nested = `{"apiVersion":"a/v1","kind":"A","spec":${'['.repeat(50_000)}${']'.repeat(50_000)}}`;
    expect(decodeObject(Buffer.from(nested))).toBeUndefined();
  });
});

function varint(value: number): Buffer {
  return value < 128
    ? Buffer.of(value)
    : Buffer.concat([Buffer.of((value & 127) | 128), varint(value >>> 7)]);
}

function field(number: number, content: string | Buffer): Buffer {
  const bytes = Buffer.from(content);
  return Buffer.concat([varint((number << 3) | 2), varint(bytes.length), bytes]);
}

function encodeObject(apiVersion: string, kind: string, raw: Buffer): Buffer {
  const type = Buffer.concat([field(1, apiVersion), field(2, kind)]);
  return Buffer.concat([Buffer.from('k8s\0'), field(1, type), field(2, raw)]);
}
