import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { CHART, describeWith, helmTemplate, provideTool, run, temporaryFolder } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { parseObjects } from './support/chart.ts';
import { formatObjectName, type KubeObject } from './support/kube-object.ts';
import { listPods, type Pod } from './support/pods.ts';

const folder = temporaryFolder();

/** Renders every kind of pod. */
const BASE = {
  image: { name: 'ghcr.io/example/etcd-kloset', tag: '1.2.3' },
  setup: { recipient: 'age1owner' },
  controller: { enabled: true },
};
const OPENSHIFT = ['--api-versions', 'security.openshift.io/v1'];

async function render(values: object, options?: readonly string[]): Promise<KubeObject[]> {
  return parseObjects(await helmTemplate({ ...BASE, ...values }, options));
}

function findPod(objects: readonly KubeObject[], component: string): Pod['spec'] {
  return listPods(objects).find(({ labels }) => labels['app.kubernetes.io/component'] === component)!.spec;
}

function listImages(objects: readonly KubeObject[]): Set<unknown> {
  return new Set(listPods(objects).flatMap(({ spec }) => spec.containers.map(({ image }) => image)));
}

function listUserIds(objects: readonly KubeObject[]): Set<string> {
  return new Set(JSON.stringify(objects).match(/(?<="(runAsUser|runAsGroup|fsGroup)":)\d+/g));
}

await describeWith(provideTool('helm'), 'the chart', ({ programs }) => {
  /** `helm template` omits the notes, so a copy of the chart renders them into an object. */
  async function renderWarnings(values: object): Promise<string[]> {
    cpSync(CHART, folder, { recursive: true });
    const notes = readFileSync(path.join(CHART, 'templates/NOTES.txt'), 'utf8');
    const template = `{{ define "notes" }}${notes}{{ end }}notes: {{ include "notes" . | toJson }}`;
    writeFileSync(path.join(folder, 'templates/notes.yaml'), template);
    const args = ['template', folder, '--show-only', 'templates/notes.yaml', '--values', '-'];
    const { stdout } = await run(programs['helm']!, args, { input: JSON.stringify({ ...BASE, ...values }) });
    return (parse(stdout) as { notes: string }).notes.match(/^WARNING: .*/gm) ?? [];
  }

  it('leaves user ids to OpenShift, unless that is disabled', async () => {
    const objects = await render({}, OPENSHIFT);
    expect(listUserIds(objects)).toEqual(new Set());
    for (const { spec } of listPods(objects))
      expect(spec.securityContext).toMatchObject({ runAsNonRoot: true });
    const global = { compatibility: { openshift: { adaptSecurityContext: 'disabled' } } };
    expect(listUserIds(await render({ global }, OPENSHIFT))).toEqual(new Set(['65532', '999']));
  });

  it('applies the global registry and pull secrets to every pod', async () => {
    const objects = await render({
      global: { imageRegistry: 'mirror.example.net:5000/', imagePullSecrets: ['a', { name: 'b' }] },
      image: { ...BASE.image, pullSecrets: [{ name: 'b' }, { name: 'c' }] },
    });
    expect([...listImages(objects)].sort()).toEqual([
      'mirror.example.net:5000/example/etcd-kloset:1.2.3',
      expect.stringMatching(/^mirror\.example\.net:5000\/redis:/),
    ]);
    for (const { spec } of listPods(objects))
      expect(spec).toMatchObject({ imagePullSecrets: [{ name: 'a' }, { name: 'b' }, { name: 'c' }] });
  });

  it('accepts a tag and a digest in image.name', async () => {
    const name = `localhost:5000/etcd-kloset:4.5.6@sha256:${'a'.repeat(64)}`;
    expect(listImages(await render({ image: { name }, redis: { enabled: false } }))).toEqual(new Set([name]));
  });

  it('applies `maintenance` and `maintenanceKey` to the maintenance worker', async () => {
    const worker = { replicaCount: 0, spoolSize: '7Gi', resources: { limits: null } };
    const key = { existingSecret: 'my-key' };
    const objects = await render({ maintenance: worker, maintenanceKey: key });
    const { volumes, containers } = findPod(objects, 'store-keeper');
    expect(volumes).toContainEqual({ name: 'spool', emptyDir: { sizeLimit: '7Gi' } });
    expect(JSON.stringify(volumes)).toContain('"secretName":"my-key"');
    expect(Object.keys(containers[0]!.resources!)).toEqual(['requests']);
  });

  it('omits the maintenance worker on request', async () => {
    const objects = await render({ maintenance: { enabled: false } });
    expect(objects.filter(({ metadata }) => metadata.name.endsWith('store-keeper'))).toEqual([]);
  });

  it.each<[string, object]>([
    ['replicas', { maintenance: { replicas: 2 } }],
    ['storeKeeper', { storeKeeper: { enabled: false } }],
    ['keeperKey', { keeperKey: { existingSecret: 'my-key' } }],
    ['kubeadm', { kubeadm: { enabled: true } }],
    ['objective', { config: { clusters: { prod: { store: 'main', objective: '2h' } } } }],
    ['hostFiles', { config: { clusters: { prod: { store: 'main', hostFiles: '/files.json' } } } }],
    ['keeperKeyFile', { config: { stores: { main: { keeperKeyFile: '/my.key' } } } }],
    ['keepFollowed', { config: { stores: { main: { maintenance: { keepFollowed: '30d' } } } } }],
    ['keeper', { config: { workers: { keeper: { stores: ['main'] } } } }],
  ])('rejects the unknown key %s', async (key, values) => {
    await expect(render(values)).rejects.toThrow(new RegExp(`additional propert\\w+ '?${key}'? `, 'i'));
  });

  it('adds no default key file to a store that has one', async () => {
    const objects = await render({ config: { stores: { main: { maintenanceKeyFile: '/my.key' } } } });
    const files = objects.flatMap(({ data }) => data?.['etcd-kloset.yaml'] ?? []).join('');
    expect(files.match(/maintenanceKeyFile: .*/g)).toEqual(['maintenanceKeyFile: /my.key']);
  });

  it('makes the Service dual-stack on request', async () => {
    const objects = await render({ service: { ipFamilyPolicy: 'PreferDualStack' } });
    expect(objects.flatMap(({ spec }) => spec?.['ipFamilyPolicy'] ?? [])).toEqual(['PreferDualStack']);
  });

  it('applies the common settings to Redis', async () => {
    const affinity = { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [] } };
    const objects = await render({
      commonLabels: { owner: 'platform' },
      podLabels: { tier: 'backup' },
      podAnnotations: { team: 'platform' },
      priorityClassName: 'high',
      affinity,
      redis: { podSecurityContext: { runAsUser: 1234 }, persistence: { storageClass: '-' } },
    });
    expect(
      objects.filter(({ metadata }) => metadata.labels?.['owner'] !== 'platform').map(formatObjectName),
    ).toEqual([]);
    expect(objects.find(({ kind }) => kind === 'StatefulSet')!.spec).toMatchObject({
      template: {
        metadata: { labels: { tier: 'backup' }, annotations: { team: 'platform' } },
        spec: { priorityClassName: 'high', affinity, securityContext: { runAsUser: 1234 } },
      },
      volumeClaimTemplates: [{ spec: { storageClassName: '' } }],
    });
  });

  it('derives volumes, limits and grace periods from config.limits and the spool size', async () => {
    const objects = await render({
      allInOne: { enabled: true, spoolSize: '100Gi' },
      config: { limits: { cacheBytes: '2GiB', stagingBytes: '2GiB', drain: '4m30.5s' } },
    });
    const api = findPod(objects, 'api');
    expect(api.volumes).toContainEqual({ name: 'cache', emptyDir: { sizeLimit: '2560Mi' } });
    expect(api.containers[0]!.resources!.limits!['ephemeral-storage']).toBe(`${102_400 + 2560 + 512}Mi`);
    expect(api.terminationGracePeriodSeconds).toBe(271 + 35);
    expect(objects.flatMap(({ data }) => data?.['redis.conf'] ?? [])[0]).toContain('\nmaxmemory 8192mb\n');
    expect(findPod(objects, 'redis').containers[0]!.resources!.limits!['memory']).toBe('16384Mi');
  });

  it('warns about explicit limits that are smaller than the derived ones, and only about those', async () => {
    expect(await renderWarnings({})).toEqual([]);
    const warnings = await renderWarnings({
      terminationGracePeriodSeconds: 30,
      snapshotWorker: { resources: { limits: { 'ephemeral-storage': '5Gi' } } },
      redis: { resources: { limits: { memory: '1Gi' } } },
    });
    expect(warnings).toEqual([
      expect.stringContaining('50 seconds to stop'),
      expect.stringContaining('snapshotWorker can grow to 21376Mi'),
      expect.stringContaining('Redis can need 2048Mi'),
    ]);
  });

  it('reads recipients from a file with a byte order mark, comments and Windows line endings', async () => {
    const objects = await render({
      setup: { recipient: '\ufeff# the owner\r\nage1first\r\n\r\n  age1second \r\n' },
    });
    const recipients = findPod(objects, 'setup').containers[0]!.args!.filter((arg) =>
      arg.startsWith('--recipient'),
    );
    expect(recipients).toEqual(['--recipient=age1first', '--recipient=age1second']);
  });

  it('warns about an empty recipient file', async () => {
    expect(await renderWarnings({ setup: { recipient: '' } })).toContainEqual(
      expect.stringContaining('setup.recipient is empty'),
    );
  });

  it.each([
    [{ image: { name: 'example/etcd-kloset:1', tag: '2' } }, 'image.name has the tag 1, but image.tag is 2'],
    [{ setup: {}, image: { repository: 'example/etcd-kloset:1' } }, 'image.repository has a tag'],
    [{ config: { ops: { port: 8080 } } }, 'must differ'],
    [
      { autoscaling: { enabled: true }, chunkWorker: { autoscaling: { minReplicas: 30 } } },
      'minReplicas is higher',
    ],
    [{ setup: { recipient: '' }, remoteStores: { data: { aws: '[default]' } } }, 'setup.recipient is empty'],
  ])('rejects the conflicting values %j', async (values, message) => {
    await expect(render(values)).rejects.toThrow(message);
  });
});
