import { cpSync, globSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { CHART, describeWith, helmTemplate, HELM_METADATA, provideTool, run } from '@etcd-kloset/testing';
import { parse, parseAllDocuments } from 'yaml';
import { chartVariants, parseObjects } from './support/chart.ts';
import {
  type KubeObject,
  mayReach,
  mayReachPod,
  formatObjectName,
  type PodSpec,
} from './support/kube-object.ts';
import { validateObjects } from './support/kube-schemas.ts';
import { buildKustomizations } from './support/kustomize.ts';
import { type Pod, listPods } from './support/pods.ts';
import { inRepository, text, PRODUCT_VERSION } from './support/repository.ts';

await describeWith(
  // These run in sequence, because the first may have to build helm.
  provideTool('helm').then(async (helm) => ({
    helm: helm.programs['helm']!,
    variants: await chartVariants(),
    kustomizations: await buildKustomizations(),
  })),
  'the chart',
  ({ helm, variants, kustomizations }) => {
    const everything = variants.find(({ name }) => name === 'the chart with everything')!.objects;
    const of = (kind: string, name: string): KubeObject =>
      everything.find((object) => object.kind === kind && object.metadata.name === `unnamed-${name}`)!;
    const podSpec = (service: string): PodSpec => listPods([of('Deployment', service)])[0]!.spec;

    it('matches the manifests in k8s/ (run npm run generate)', async () => {
      const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-manifests-'));
      try {
        await run(process.execPath, [inRepository('tools/render-manifests.ts'), folder]);
        const files = globSync('**/*.{yaml,json,conf}', { cwd: folder });
        expect(files.length).toBeGreaterThan(15);
        for (const file of files) {
          expect(`${file}\n${text(file)}`).toBe(`${file}\n${readFileSync(path.join(folder, file), 'utf8')}`);
        }
      } finally {
        rmSync(folder, { recursive: true });
      }
    });

    it.each(variants.filter(({ overlay }) => overlay !== undefined))(
      'renders the same objects as the kustomization $overlay',
      ({ overlay, plain }) => {
        const built = kustomizations.find(({ name }) => name === overlay)!;
        // kustomize keeps the released disruption budgets even for single replicas, where they block nothing.
        const isLeft = ({ kind }: KubeObject): boolean =>
          kind !== 'PodDisruptionBudget' || plain.some((object) => object.kind === kind);
        expect(comparable(plain)).toEqual(comparable(built.objects.filter(isLeft)));
      },
    );

    it('has no symbolic links, which Flux leaves out of a chart from Git', () => {
      const entries = readdirSync(CHART, { recursive: true, withFileTypes: true });
      expect(entries.filter((entry) => entry.isSymbolicLink()).map(({ name }) => name)).toEqual([]);
    });

    it('passes `helm lint`', async () => {
      await run(helm, ['lint', '--strict', CHART]);
    });

    it('renders valid objects with all options set', async () => {
      expect(await validateObjects(everything)).toEqual([]);
      const names = everything.map((object) => `${object.apiVersion} ${formatObjectName(object)}`);
      expect(names).toHaveLength(new Set(names).size);
    });

    it.each([
      { values: { replicas: 3 }, says: /replicas/ },
      { values: { api: { resource: {} } }, says: /resource/ },
      { values: { config: { stores: { main: { urll: 's3://x' } } } }, says: /urll/ },
      { values: { config: { limits: { drain: 'soon' } } }, says: /drain/ },
      { values: { persistence: { accessModes: ['ReadWriteOncePod'] } }, says: /pods of all services mount/ },
      { values: { persistence: { enabled: false } }, says: /is a folder, and persistence.enabled is false/ },
    ])('rejects invalid values and names the mistake: $values', async ({ values, says }) => {
      await expect(helmTemplate(values)).rejects.toThrow(says);
    });

    it.each(variants)('lets nodes be drained: $name', ({ objects }) => {
      const budgets = objects.filter(({ kind }) => kind === 'PodDisruptionBudget');
      // If all pods must share a node, a budget would block the drain, because no replacement can start
      // elsewhere.
      const arePinned = listPods(objects).some(({ spec }) =>
        JSON.stringify(spec.affinity ?? {}).includes('podAffinity'),
      );
      expect(budgets).toHaveLength(arePinned ? 0 : 4);
      for (const { spec } of budgets)
        expect(spec).toMatchObject({ maxUnavailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow' });
    });

    it('lets an old worker stop before its replacement starts, so that a rollout finishes on a full node', () => {
      for (const service of ['snapshot-worker', 'chunk-worker', 'storage-writer'])
        expect(of('Deployment', service).spec).toMatchObject({
          strategy: { rollingUpdate: { maxUnavailable: 1 } },
        });
    });

    it('fits its default services on the default node of EKS', () => {
      // An EKS node group defaults to t3.medium, with 2 CPUs, 4 GiB and a 20 GiB disk. The system reserves
      // some of each.
      const node = { cpu: 1.75, memory: 3 * 2 ** 30, 'ephemeral-storage': 15 * 2 ** 30 };
      const { objects } = variants.find(({ name }) => name === 'the chart as it is')!;
      for (const [resource, most] of Object.entries(node)) {
        const wanted = objects.flatMap((object) =>
          listPods([object]).map(
            ({ spec }) =>
              quantity(spec.containers[0]!.resources!.requests![resource]!) *
              (object.spec!['replicas'] as number),
          ),
        );
        expect(wanted).toHaveLength(4);
        expect(wanted.reduce((sum, each) => sum + each, 0)).toBeLessThan(most);
      }
    });

    it('works as a subchart that its parent can switch off', async () => {
      const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-parent-'));
      try {
        cpSync(CHART, path.join(folder, 'charts/etcd-kloset'), { recursive: true });
        const part = { name: 'etcd-kloset', version: PRODUCT_VERSION, condition: 'etcd-kloset.enabled' };
        const parent = { apiVersion: 'v2', name: 'parent', version: '1.0.0', dependencies: [part] };
        writeFileSync(path.join(folder, 'Chart.yaml'), JSON.stringify(parent));
        const template = async (enabled: boolean): Promise<string> => {
          const values = { global: { imageRegistry: 'registry.example.net' }, 'etcd-kloset': { enabled } };
          const options = { input: JSON.stringify(values) };
          return (await run(helm, ['template', 'x', folder, '--values', '-'], options)).stdout;
        };
        expect(await template(true)).toContain('kind: Deployment');
        expect((await template(false)).trim()).toBe('');
      } finally {
        rmSync(folder, { recursive: true });
      }
    });

    it('converts the spool size to the format of the configuration', async () => {
      const text = await helmTemplate({ snapshotWorker: { spoolSize: '1.5G' }, api: { spoolSize: '512Mi' } });
      const limits = [...text.matchAll(/SPOOL_BYTES, value: (\w+) /g)].map(([, limit]) => limit);
      expect(limits).toEqual(['512MiB', '1024MiB', '1430MiB', '1024MiB']);
    });

    it('lets only the services that read etcd reach the relay in the pods of the API', async () => {
      const values = { follower: { enabled: true }, config: { api: { listen: { port: 8088 } } } };
      const objects = parseObjects(await helmTemplate(values));
      const pods = listPods(objects);
      const listClients = (target: string, port: number): string[] => {
        const { labels } = pods.find(({ name }) => name === `unnamed-${target}`)!;
        const clients = pods.filter((pod) => mayReachPod(objects, pod.labels, labels, port));
        return clients.map(({ name }) => name.replace('unnamed-', '')).sort();
      };
      expect(listClients('api', 8088)).toEqual(['api', 'follower', 'snapshot-worker']);
      expect([listClients('api', 9464), listClients('follower', 8088)]).toEqual([[], []]);
      expect(pods.filter(({ labels }) => mayReach(objects, labels, '10.1.2.3', 6443))).toEqual([]);
    });

    it('allows traffic to the nodes of Azure Managed Redis', async () => {
      const objectsFor = async (port: number): Promise<KubeObject[]> =>
        parseAllDocuments(await helmTemplate({ redis: { port } })).map((each) => each.toJS() as KubeObject);
      const [azure, other] = await Promise.all([objectsFor(10_000), objectsFor(6379)]);
      const [{ labels }] = listPods(azure) as [Pod];
      // With its default OSS cluster policy, Azure Managed Redis uses port 10000 and ports 8500 to 8599.
      const reached = (objects: readonly KubeObject[]): boolean[] =>
        [10_000, 8500, 8599, 8600].map((port) => mayReach(objects, labels, '10.1.2.3', port));
      expect(reached(azure)).toEqual([true, true, true, false]);
      expect(reached(other)).toEqual([false, false, false, false]);
    });

    it("lets every pod reach a node-local DNS cache and OpenShift's DNS, unless `dns` names other peers", async () => {
      const reachesDns = (objects: readonly KubeObject[], address: string): Set<boolean> =>
        new Set(
          listPods(objects).flatMap(({ labels }) =>
            [53, 5353].map((port) => mayReach(objects, labels, address, port)),
          ),
        );
      const defaults = parseObjects(await helmTemplate({}));
      expect(reachesDns(defaults, '169.254.25.10')).toEqual(new Set([true]));
      const dns = [{ ipBlock: { cidr: '10.96.0.10/32' } }];
      const limited = parseObjects(await helmTemplate({ networkPolicy: { dns } }));
      expect(reachesDns(limited, '10.96.0.10')).toEqual(new Set([true]));
      expect(reachesDns(limited, '169.254.25.10')).toEqual(new Set([false]));
    });

    it('names the claim of Redis as docs/services/chart.md does', () => {
      const { metadata, spec } = everything.find(({ kind }) => kind === 'StatefulSet')!;
      const [claim] = spec!['volumeClaimTemplates'] as [KubeObject];
      const name = `${claim.metadata.name}-${metadata.name}-0`.replace('unnamed', 'etcd-kloset');
      expect(text('docs/services/chart.md')).toContain(`kubectl -n etcd-kloset patch pvc ${name} `);
    });

    it('applies global pod settings to every service, and service settings only to that service', () => {
      for (const service of ['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']) {
        const spec = podSpec(service);
        const [container] = spec.containers;
        expect(container!.image).toBe(`registry.example.net/kloset/${service}:1.2.3`);
        expect(container!.env!.map(({ name }) => name)).toContain('NODE_EXTRA_CA_CERTS');
        expect(container!.volumeMounts!.map(({ mountPath }) => mountPath)).toContain('/ca');
        expect(spec).toMatchObject({
          imagePullSecrets: [{ name: 'registry' }],
          priorityClassName: 'system-cluster-critical',
          tolerations: [{ key: 'infra' }],
          nodeSelector:
            service === 'api' ? { 'kubernetes.io/arch': 'amd64' } : { 'kubernetes.io/os': 'linux' },
        });
        expect(spec.volumes).toContainEqual({
          name: 'store',
          persistentVolumeClaim: { claimName: 'backups' },
        });
        const { template } = of('Deployment', service).spec as { template: KubeObject };
        expect(template.metadata.annotations).toMatchObject({ team: 'platform' });
        expect(template.metadata.annotations!['only']).toBe(service === 'api' ? 'api' : undefined);
      }
    });

    it('mounts the Redis certificates that the configuration expects beside the URL file', () => {
      for (const service of ['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']) {
        const { secret } = podSpec(service).volumes!.find(({ name }) => name === 'redis')!;
        expect(secret!.items!.map(({ key }) => key)).toEqual(['url', 'ca.crt']);
      }
    });

    it('gives a cloud identity only to services that connect to stores', () => {
      const annotated = everything
        .filter(({ kind, metadata }) => kind === 'ServiceAccount' && metadata.annotations !== undefined)
        .map(({ metadata }) => metadata.name);
      expect(annotated.sort()).toEqual(['unnamed-api', 'unnamed-snapshot-worker', 'unnamed-storage-writer']);
    });

    it('mounts the webhook secrets only in the API, and opens the port of the mail server for it', () => {
      const pods = listPods(everything).filter(({ spec }) =>
        spec.volumes?.some(({ secret }) => secret?.secretName === 'etcd-kloset-webhooks'),
      );
      expect(pods.map(({ name }) => name)).toEqual(['unnamed-api']);
      expect([465, 587].map((port) => mayReach(everything, pods[0]!.labels, '203.0.113.1', port))).toEqual([
        true,
        false,
      ]);
    });

    it.each([
      { name: 'the chart, on S3', address: '52.219.170.1', port: 443, opened: true },
      { name: 'the chart, on S3', address: '169.254.170.23', port: 80, opened: true },
      { name: 'the chart, on S3', address: 'fd00:ec2::23', port: 80, opened: true },
      // Pods do not get the node's identity unless the values allow it.
      { name: 'the chart, on S3', address: '169.254.169.254', port: 80, opened: false },
      { name: 'the chart, small', address: '169.254.170.23', port: 80, opened: false },
      { name: 'the chart with everything', address: '169.254.169.254', port: 80, opened: true },
      { name: 'the chart with everything', address: '169.254.169.252', port: 988, opened: true },
    ])('$name: $address:$port is open to exactly the services that connect to stores: $opened', (asked) => {
      const { objects } = variants.find(({ name }) => name === asked.name)!;
      const reaching = listPods(objects)
        .filter(({ kind }) => kind === 'Deployment')
        .filter(({ labels }) => mayReach(objects, labels, asked.address, asked.port))
        .map(({ labels }) => labels['app.kubernetes.io/component']);
      expect(reaching.sort()).toEqual(asked.opened ? ['api', 'snapshot-worker', 'storage-writer'] : []);
    });

    it('adds the optional workers on request, each with only its own key', async () => {
      const on = { enabled: true };
      const wanted = { maintenance: on, drillWorker: on, follower: on };
      const objects = parseAllDocuments(await helmTemplate(wanted)).map((each) => each.toJS() as KubeObject);
      expect(await validateObjects(objects)).toEqual([]);
      const keysOf = Object.fromEntries(
        listPods(objects).map(({ labels, spec }) => [
          labels['app.kubernetes.io/component']!,
          spec.volumes!.flatMap(({ name: volume }) =>
            /^(keys|keeper|owner|clusters)$/.test(volume) ? [volume] : [],
          ),
        ]),
      );
      expect(keysOf).toEqual({
        api: ['keys', 'clusters'],
        'snapshot-worker': ['keys', 'clusters'],
        'chunk-worker': ['keys'],
        'storage-writer': [],
        'store-keeper': ['keeper'],
        'drill-worker': ['owner'],
        follower: ['keys', 'clusters'],
      });
      expect(everything.some(({ metadata }) => /keeper|drill|follower/.test(metadata.name))).toBe(false);
    });

    it('creates no Secret for the controller, and rejects a list of them', async () => {
      const listSecrets = async (controller: object): Promise<string[]> =>
        parseAllDocuments(await helmTemplate({ controller }))
          .map((each) => each.toJS() as KubeObject | null)
          .flatMap((each) => (each?.kind === 'Secret' ? each.metadata.name : []));
      expect(await listSecrets({ enabled: true })).toEqual(await listSecrets({ enabled: false }));
      await expect(listSecrets({ enabled: true, config: { secrets: [] } })).rejects.toThrow(/secrets/);
    });

    it('gives the credentials key only to the workers that connect to etcd', async () => {
      const config = { definitions: { credentialsKeyFile: '/etc/etcd-kloset/definitions/credentials.key' } };
      const rendered = await helmTemplate({
        config,
        follower: { enabled: true },
        maintenance: { enabled: true },
      });
      const withKey = rendered.split('---\n').filter((each) => each.includes('key: credentials.key'));
      expect(withKey.map((each) => (parse(each) as KubeObject).metadata.name).sort()).toEqual([
        'unnamed-follower',
        'unnamed-snapshot-worker',
      ]);
    });

    it('restarts the pods only when the configuration changes', async () => {
      const sums = async (values: object): Promise<unknown[]> =>
        [...(await helmTemplate(values)).matchAll(/checksum\/config: (\w+)/g)].map(([, sum]) => sum);
      const before = await sums({});
      expect(await sums({ api: { replicaCount: 5 } })).toEqual(before);
      expect(await sums({ config: { limits: { drain: '20s' } } })).not.toEqual(before);
    });
  },
);

/** Parses a Kubernetes quantity into CPUs or bytes. */
function quantity(text: string | number): number {
  const [, digits, unit] = /^(\d+)(m|Mi|Gi)?$/.exec(String(text))!;
  return Number(digits) * { m: 1e-3, Mi: 2 ** 20, Gi: 2 ** 30, '': 1 }[unit ?? '']!;
}

/** Indexes objects by name, ignoring the order of lists and what kustomize adds. */
function comparable(objects: readonly KubeObject[]): Record<string, unknown> {
  return Object.fromEntries(
    objects
      .filter(({ kind }) => kind !== 'Namespace')
      .map((object) => {
        const name = object.metadata.name.replace(/^(etcd-kloset-config)-\w+$/, '$1');
        const { metadata, data, ...rest } = object;
        const configuration = data?.['etcd-kloset.yaml'];
        return [
          `${object.kind} ${name}`,
          sorted({
            ...rest,
            // kustomize generates the ConfigMap from a file, without labels.
            labels: object.kind === 'ConfigMap' ? undefined : metadata.labels,
            data: configuration === undefined ? data : (parse(configuration) as unknown),
          }),
        ];
      }),
  );
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) {
    return value.map(sorted).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  }
  if (typeof value === 'string') return value.replace(/^(etcd-kloset-config)-\w+$/, '$1');
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value)
    .filter(([key]) => key !== 'app.kubernetes.io/part-of' && !HELM_METADATA.test(key))
    .map(([key, each]) => [key, sorted(each)] as const)
    .filter(([, each]) => each !== undefined && JSON.stringify(each) !== '{}')
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries);
}
