import { describeWith, temporaryFolder } from '@etcd-kloset/testing';
import { type Configuration, loadConfiguration, newApiKey } from '@etcd-kloset/platform';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type KubeObject, type PodSpec } from './support/kube-object.ts';
import { buildKustomizations } from './support/kustomize.ts';
import { listPods } from './support/pods.ts';
import { text } from './support/repository.ts';

const folder = temporaryFolder();

const { hash } = newApiKey();

/**
 * Loads a configuration as a service would in its container, with /etc/etcd-kloset moved to a temporary
 * folder.
 */
function load(configuration: string): Configuration {
  const etc = path.join(folder, 'etc');
  mkdirSync(path.join(etc, 'redis'), { recursive: true });
  writeFileSync(path.join(etc, 'redis/url'), 'redis://:secret@redis:6379\n');
  writeFileSync(path.join(etc, 'api-key.hash'), `${hash}\n`);
  const file = path.join(etc, 'etcd-kloset.yaml');
  writeFileSync(file, configuration.replaceAll('/etc/etcd-kloset/', `${etc}/`));
  return loadConfiguration(file, { ADMIN_KEY_HASH_FILE: path.join(etc, 'api-key.hash') });
}

/** Converts a path of a loaded configuration back to the path in the container. */
function inContainer(file: string): string {
  return file.replace(`${path.join(folder, 'etc')}/`, '/etc/etcd-kloset/');
}

await describeWith(buildKustomizations(), 'the configuration for Kubernetes', (kustomizations) => {
  const configured = kustomizations.flatMap(({ name, objects }) => {
    const map = objects.find(
      ({ kind, metadata }) => kind === 'ConfigMap' && /^etcd-kloset-config/.test(metadata.name),
    );
    return map === undefined ? [] : [{ name, objects, given: map.data!['etcd-kloset.yaml']! }];
  });

  it('is in each overlay with services', () => {
    expect(configured.map(({ name }) => name).sort()).toEqual(
      [
        'base',
        'example',
        'overlays/large',
        'overlays/large-hpa',
        'overlays/replicated',
        'overlays/s3',
        'overlays/small',
      ].sort(),
    );
  });

  it.each(configured)('is valid: $name', ({ name, given }) => {
    const { api, redis, ops, stores } = load(given);
    expect(redis.source).toBe('configuration');
    expect(api.keys).toEqual([{ name: 'admin', role: 'admin', hash, clusters: undefined }]);
    // Clients and probes connect from outside the pod.
    expect([api.listen.host, ops.host]).toEqual(['::', '::']);
    expect(Object.keys(stores)).toEqual(
      name === 'overlays/replicated' ? ['main', 'offsite', 'vault'] : ['main'],
    );
  });

  it.each(configured)(
    'drains the services within the grace period of their pods: $name',
    ({ given, objects }) => {
      const { drain: drainMs } = load(given).limits;
      for (const { spec } of services(objects)) {
        expect(spec.terminationGracePeriodSeconds! * 1000).toBeGreaterThan(drainMs + 15_000);
      }
    },
  );

  it.each(configured)('refers only to files that the services mount: $name', ({ given, objects }) => {
    // Include the settings that are commented out until their Secret exists.
    const whole = given.replaceAll(/^# (?=definitions:$| +\w+File: )/gm, '');
    const { clusters, stores, limits, secrets, definitions } = load(whole);
    const tls = Object.values(clusters).flatMap((cluster) => [
      cluster.tls!.caFile!,
      cluster.tls!.certFile!,
      cluster.tls!.keyFile!,
    ]);
    const keys = Object.values(stores).map(({ writerKeyFile }) => writerKeyFile!);
    const signIn = Object.values(stores).flatMap(({ s3, kind, url }) => [
      ...(s3 === undefined ? [] : [s3.accessKeyId, s3.secretAccessKey]),
      ...(kind === 'sftp' ? [...new URL(url).searchParams.values()] : []),
    ]);
    const needs: Record<string, string[]> = {
      api: [
        ...tls,
        ...keys,
        ...signIn,
        secrets.folder,
        definitions.signingKeyFile!,
        definitions.publicKeyFile!,
      ],
      'snapshot-worker': [...tls, ...keys, ...signIn, secrets.folder, definitions.publicKeyFile!],
      'chunk-worker': keys,
      'storage-writer': signIn,
    };
    for (const { name, spec } of services(objects)) {
      const everywhere = [
        '/etc/etcd-kloset/redis/url',
        limits.spoolFolder!,
        ...Object.values(stores).flatMap(({ kind, url }) => (kind === 'local' ? [url] : [])),
      ];
      for (const file of [...needs[name]!.map(inContainer), ...everywhere]) {
        expect({ name, file, mounted: isMounted(spec, file) }).toEqual({ name, file, mounted: true });
      }
    }
  });

  it.each(configured)('uses only variables that the pods set: $name', ({ given, objects }) => {
    const names = [...given.matchAll(/\$\{(\w+)\}/g)].map(([, name]) => name!);
    expect(names).toEqual(['ADMIN_KEY_HASH']);
    for (const { spec } of services(objects)) {
      expect(spec.containers[0]!.env!.map(({ name }) => name)).toEqual(expect.arrayContaining(names));
    }
  });
});

describe('the configuration for compose', () => {
  it('loads with the demo cluster and one API key', () => {
    const { clusters, api } = load(text('docker/compose/etcd-kloset.yaml'));
    expect(Object.keys(clusters)).toEqual(['demo']);
    expect(api.keys).toHaveLength(1);
  });

  it('is valid with the S3 and SFTP stores uncommented', () => {
    const given = text('docker/compose/etcd-kloset.yaml').replaceAll(/^( +)# (?=\S+:( |$)| )/gm, '$1');
    const { stores } = load(given);
    expect(Object.values(stores).map(({ name, kind, replicateTo }) => [name, kind, replicateTo])).toEqual([
      ['main', 'local', ['s3', 'sftp']],
      ['s3', 's3', []],
      ['sftp', 'sftp', []],
    ]);
  });
});

function services(objects: readonly KubeObject[]) {
  return listPods(objects).filter(({ kind }) => kind === 'Deployment');
}

function isMounted(spec: PodSpec, file: string): boolean {
  return (spec.containers[0]!.volumeMounts ?? []).some(
    ({ mountPath }) => file === mountPath || file.startsWith(`${mountPath}/`),
  );
}
