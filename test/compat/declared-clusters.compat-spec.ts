import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { bodyOf, itemsOf } from '@etcd-kloset/client';
import { newApiKey } from '@etcd-kloset/platform';
import {
  type ApiObject,
  describeWith,
  EtcdCluster,
  type EtcdTools,
  helmTemplate,
  KubeApiserver,
  requireEtcd,
  requireKubeApiserver,
  requireRedis,
  run,
} from '@etcd-kloset/testing';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { eventually } from '../e2e/support/eventually.ts';
import { runJson } from '../e2e/support/command.ts';
import { type ApiAddress, backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { ServiceProcess } from '../e2e/support/services/service-process.ts';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { buildEarlierRelease, PREVIOUS_RELEASE } from './support/earlier-release.ts';
import { schemalessCrd } from './support/schemaless-crd.ts';
import { expectTranscript } from '../e2e/support/transcript.ts';

const NAMESPACE = 'etcd-kloset';
const GROUP = '/apis/etcd-kloset.io/v1alpha1';
const MINUTE = 60_000;
const DISCOVER = [
  { kind: 'kamaji', spec: { store: 'main' } },
  { kind: 'statefulset', selector: 'hosted=yes', spec: { store: 'main' } },
];
/** The name under which the BackupTarget `shop-1/web` is registered in the API. */
const WEB = 'hq.shop-1.web';

interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
  readonly lastTransitionTime: string;
}

/** An entry in the kube-apiserver's audit log. */
interface AuditEvent {
  readonly verb: string;
  readonly objectRef?: {
    readonly resource: string;
    readonly subresource?: string;
    readonly apiGroup?: string;
  };
}

interface Resource extends ApiObject {
  readonly status?: { readonly conditions?: readonly Condition[]; readonly [field: string]: unknown };
}

await describeWith(
  Promise.all([requireKubeApiserver(), requireRedis(), requireEtcd('3.5')]),
  'the controller with clusters that are declared as Kubernetes resources',
  ([apiserver, redisServer, tools]: [string, string, EtcdTools]) => {
    let folder: string;
    let ofKube: EtcdCluster;
    let tenant: EtcdCluster;
    let kube: KubeApiserver;
    /** A second Kubernetes cluster, whose BackupTargets use the same etcd-kloset installation. */
    let berlin: KubeApiserver;
    /** The permissions that the chart grants the controller, in the form `get secrets`. */
    let permissions: ReadonlySet<string>;
    let system: TestSystem;
    let admin: ApiAddress;
    /** Undefined in a clone without that history. */
    let oldRelease: string | undefined;
    let api: ReturnType<typeof clientOf>;
    const controllers: ServiceProcess[] = [];
    const at = (name: string): string => path.join(folder, name);

    beforeAll(async () => {
      folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-declared-'));
      [ofKube, tenant] = await Promise.all([EtcdCluster.start(), EtcdCluster.start({ tls: 'mutual' })]);
      const users = [`system:serviceaccounts:${NAMESPACE}`];
      const rules = [{ level: 'Metadata', userGroups: users }, { level: 'None' }];
      await writeFile(at('audit'), stringify({ apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules }));
      const etcd = ofKube.endpoints;
      kube = await KubeApiserver.start(apiserver, {
        etcd,
        flags: ['--audit-policy-file', at('audit'), '--audit-log-path', at('audit.log')],
      });
      berlin = await KubeApiserver.start(apiserver, { etcd, etcdPrefix: '/berlin' });
      for (const name of [NAMESPACE, 'shop-1', 'shop-2', 'strangers', 'legacy'])
        for (const { client } of [kube, berlin])
          await client.create('/api/v1/namespaces', { metadata: { name } });
      permissions = await installChart(kube, 'kubeconfig');
      await installChart(berlin, 'berlin', /^(Custom|ClusterRole|ServiceAccount)/);
      const [adminKey, controller] = [newApiKey('admin'), newApiKey('controller')];
      system = await TestSystem.start({
        redisServer,
        stores: ['main', 'other'],
        configuration: {
          secrets: { folder: at('secrets') },
          workers: { drill: { etcd: tools.etcd, etcdutl: tools.etcdutl } },
        },
      });
      await configureKeys(adminKey.hash, controller.hash);
      admin = { apiUrl: system.apiUrl, apiKey: adminKey.token };
      api = clientOf(admin);
      await writeFile(at('api-key'), controller.token, { mode: 0o600 });
      const allowedEndpoints = tenant.endpoints.map((url) => new URL(url).host);
      await writeFile(
        at('controller.yaml'),
        stringify({
          controller: {
            apiUrl: system.apiUrl,
            apiKeyFile: at('api-key'),
            kubeconfigFile: at('kubeconfig'),
            clusters: { hq: {}, berlin: { kubeconfigFile: at('berlin') } },
            discover: DISCOVER,
            rules: [
              {
                clusters: ['berlin'],
                namespaces: ['*'],
                stores: ['other'],
                labels: { team: 'berlin' },
                allowedEndpoints,
              },
              {
                namespaces: ['shop-*', 'legacy'],
                stores: ['main'],
                labels: { team: 'shop' },
                allowedEndpoints,
              },
            ],
          },
        }),
      );
      oldRelease = await buildEarlierRelease(PREVIOUS_RELEASE);
      await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer', 'drill-worker']);
    });
    afterAll(async () => {
      await Promise.all(controllers.map((each) => each.kill()));
      await system.stop();
      await Promise.all([kube, berlin].map((each) => each.stop()));
      await Promise.all([ofKube, tenant].map((each) => each.stop()));
      await rm(folder, { recursive: true, force: true });
    });

    /**
     * Installs the chart's controller resources, so that the controller has exactly the chart's permissions.
     *
     * @param kubeconfig the name of the file to write the controller's credentials to
     * @returns the granted permissions
     */
    async function installChart(
      { client, kubeconfig: admin }: KubeApiserver,
      kubeconfig: string,
      kinds = /./,
    ): Promise<ReadonlySet<string>> {
      const text = await helmTemplate({
        controller: { enabled: true, config: { discover: DISCOVER } },
        networkPolicy: { enabled: false },
      });
      const objects = parseAllDocuments(text)
        .map((each) => each.toJS() as ApiObject | null)
        .filter((each) => each !== null)
        .filter(({ metadata }) => /controller|declared|etcd-kloset\.io/.test(metadata.name))
        .filter(({ kind }) => PLACES[kind!] !== undefined && kinds.test(kind!));
      for (const object of objects) await client.create(PLACES[object.kind!]!, object);
      const account = `/api/v1/namespaces/${NAMESPACE}/serviceaccounts/unnamed-controller/token`;
      const { status } = await client.create(account, { spec: { expirationSeconds: 36_000 } });
      const config = JSON.parse(await readFile(admin, 'utf8')) as { users: object[] };
      config.users = [{ name: 'test', user: { token: (status as { token: string }).token } }];
      await writeFile(at(kubeconfig), JSON.stringify(config), { mode: 0o600 });
      const rules = objects.flatMap(
        (each) => (each['rules'] as Record<string, string[]>[] | undefined) ?? [],
      );
      return new Set(
        rules.flatMap(({ verbs, apiGroups, resources }) =>
          verbs!.flatMap((verb) =>
            resources!.flatMap((resource) =>
              apiGroups!.map((group) => `${verb} ${resource} ${group}`.trim()),
            ),
          ),
        ),
      );
    }

    async function configureKeys(admin: string, controller: string): Promise<void> {
      const configuration = parseAllDocuments(await readFile(system.configFile, 'utf8'))[0]!;
      configuration.setIn(
        ['api', 'keys'],
        [
          { name: 'admin', role: 'admin', hash: admin },
          {
            name: 'controller',
            role: 'admin',
            hash: controller,
            secretsFolder: 'declared',
            clusters: { 'etcd-kloset.io/declared-by': 'controller' },
          },
        ],
      );
      await writeFile(system.configFile, configuration.toString());
    }

    async function startController(): Promise<ServiceProcess> {
      const started = await ServiceProcess.start('controller', { configFile: at('controller.yaml') });
      controllers.push(started);
      return started;
    }

    async function restart(): Promise<void> {
      await controllers.pop()!.kill();
      await startController();
    }

    const resourcePath = (kind: string, namespace: string): string =>
      `${GROUP}/namespaces/${namespace}/${kind}`;

    async function addSecret(namespace: string, { client } = kube): Promise<void> {
      const { cert, key } = tenant.clientCertificate!;
      const [ca, tlsCert, tlsKey] = await Promise.all(
        [tenant.certificates!.ca, cert, key].map((file) => readFile(file, 'base64')),
      );
      await client.create(`/api/v1/namespaces/${namespace}/secrets`, {
        metadata: { name: 'etcd-client' },
        data: { 'ca.crt': ca, 'tls.crt': tlsCert, 'tls.key': tlsKey },
      });
    }

    async function declare(
      namespace: string,
      name: string,
      more: object = {},
      { client } = kube,
    ): Promise<void> {
      const secretName = 'etcd-client';
      await client.create(`${resourcePath('backuptargets', namespace)}?fieldValidation=Strict`, {
        apiVersion: 'etcd-kloset.io/v1alpha1',
        kind: 'BackupTarget',
        metadata: { name },
        spec: {
          store: 'main',
          endpoints: tenant.endpoints,
          objectiveSeconds: 7200,
          tls: { ca: { secretName }, cert: { secretName }, key: { secretName } },
          schedule: { cron: '17 3 1 1 *' },
          ...more,
        },
      });
    }

    /** Creates a BackupRun and returns its API path. */
    async function createBackupRun(name: string, spec: object): Promise<string> {
      const runs = resourcePath('backupruns', 'shop-1');
      await kube.client.create(`${runs}?fieldValidation=Strict`, {
        apiVersion: 'etcd-kloset.io/v1alpha1',
        kind: 'BackupRun',
        metadata: { name },
        spec,
      });
      return `${runs}/${name}`;
    }

    async function untilCondition(
      resource: string,
      type: string,
      reason: string,
      { minutes = 2, of = kube }: { readonly minutes?: number; readonly of?: KubeApiserver } = {},
    ): Promise<Condition> {
      let found: Condition | undefined;
      await eventually(`${resource} is ${type}: ${reason}`, minutes * MINUTE, async () => {
        // The resource may not exist yet.
        const { status } = await of.client.get<Resource>(resource).catch((): Partial<Resource> => ({}));
        found = status?.conditions?.find((each) => each.type === type);
        return found?.reason === reason ? undefined : `The condition is ${JSON.stringify(found)}.`;
      });
      return found!;
    }

    /** Waits until the Ready condition of every BackupTarget in the namespace has this reason. */
    async function untilAll(namespace: string, reason: string): Promise<void> {
      await eventually(`all in ${namespace} are ${reason}`, 3 * MINUTE, async () => {
        const { items } = await kube.client.list(resourcePath('backuptargets', namespace));
        const others = (items as readonly Resource[]).filter(
          ({ status }) =>
            !status?.conditions?.some((each) => each.type === 'Ready' && each.reason === reason),
        );
        return others.length === 0 ? undefined : `${others.length} are not: ${JSON.stringify(others[0])}`;
      });
    }

    const readClusterView = (cluster: string) =>
      bodyOf(api.GET('/v1/clusters/{cluster}', { params: { path: { cluster } } }));

    async function registered(): Promise<Map<string, number>> {
      const found = new Map<string, number>();
      const pages = (cursor?: string) =>
        api.GET('/v1/clusters', { params: { query: { limit: 200, cursor } } });
      for await (const { name, version } of itemsOf(pages)) found.set(name, version);
      return found;
    }

    async function untilRegistered(wanted: readonly string[]): Promise<void> {
      await eventually('the registered clusters match the declared ones', 2 * MINUTE, async () => {
        const names = [...(await registered()).keys()].sort();
        const isSo = JSON.stringify(names) === JSON.stringify([...wanted].sort());
        return isSo ? undefined : `There are ${names.join(', ')}.`;
      });
    }

    const first = `${resourcePath('backuptargets', 'shop-1')}/web`;

    it('takes a cluster over from the controller of the previous release without failing a backup', async () => {
      const [resource, cluster] = [`${resourcePath('backuptargets', 'legacy')}/old`, 'hq.legacy.old'];
      const { controller } = parse(await readFile(at('controller.yaml'), 'utf8')) as { controller: object };
      const allowedEndpoints = tenant.endpoints.map((url) => new URL(url).host);
      const rules = [{ namespaces: ['legacy'], stores: ['main'], allowedEndpoints }];
      await writeFile(at('old.yaml'), stringify({ controller: { ...controller, rules, secrets: [] } }));
      controllers.push(
        await ServiceProcess.start('controller', { configFile: at('old.yaml'), release: oldRelease }),
      );
      await addSecret('legacy');
      await declare('legacy', 'old', { attach: [{ secretName: 'etcd-client' }] });
      const protectedBefore = await untilCondition(resource, 'Protected', 'Proven', { minutes: 4 });

      await restart();
      await kube.client.mergePatch(resource, { spec: { objectiveSeconds: 600 } });
      await eventually('the new controller has updated the cluster', 2 * MINUTE, async () => {
        await backupThroughApi(admin, cluster);
        const { objectiveSeconds, schedule } = await readClusterView(cluster);
        expect(schedule?.paused).toBe(false);
        return objectiveSeconds === 600 ? undefined : 'It still has the old RPO.';
      });
      // Without the controller, as after `controller.enabled: false`.
      await controllers.pop()!.kill();
      expect((await backupThroughApi(admin, cluster)).proof).toBe('proven');
      const protectedAfter = await untilCondition(resource, 'Protected', 'Proven');
      expect(protectedAfter.lastTransitionTime).toBe(protectedBefore.lastTransitionTime);
      await startController();
      await kube.client.delete(resource);
    });

    it('waits for the Secrets that a resource names, and sends them to the API', async () => {
      await declare('shop-1', 'web', {
        attach: [{ secretName: 'web-pki' }, { secretName: 'none', optional: true }],
      });
      const missing = await untilCondition(first, 'Ready', 'SecretMissing');
      expect(missing.message).toContain('etcd-client');
      await addSecret('shop-1');
      await kube.client.create('/api/v1/namespaces/shop-1/secrets', {
        metadata: { name: 'web-pki', labels: { 'cluster.x-k8s.io/cluster-name': 'web' } },
        type: 'cluster.x-k8s.io/secret',
        data: { 'tls.key': randomBytes(3000).toString('base64') },
      });
      const ready = await untilCondition(first, 'Ready', 'Reached');
      expect(ready.message).toContain('are not backed up: none.');
      expect(await readClusterView(WEB)).toMatchObject({
        store: 'main',
        objectiveSeconds: 7200,
        schedule: { paused: false },
        labels: { team: 'shop', 'etcd-kloset.io/declared-by': 'controller' },
        storedCredentials: { fields: ['ca', 'cert', 'key'] },
      });
    });

    it('backs up a new target immediately, without waiting for its schedule', async () => {
      await untilCondition(first, 'Protected', 'Proven');
    });

    it('runs a backup for a BackupRun, and reports the result in the run and the target', async () => {
      const run = await createBackupRun('before-upgrade', { target: 'web', labels: { reason: 'upgrade' } });
      await untilCondition(run, 'Complete', 'Complete');
      const { status } = await kube.client.get<Resource>(run);
      expect(status).toMatchObject({ phase: 'Complete', proof: 'proven' });
      await eventually('the target reports the new snapshot', MINUTE, async () => {
        const { newestProven, objective } = (await kube.client.get<Resource>(first)).status as {
          newestProven?: { snapshot: string; revision: number };
          objective?: string;
        };
        const isNewest = newestProven?.snapshot === status!['snapshot'];
        const isSo = isNewest && newestProven?.revision === status!['revision'] && objective === 'met';
        return isSo ? undefined : `The status has ${objective} and ${JSON.stringify(newestProven)}.`;
      });
    });

    it('attaches Secrets that can be restored and created in Kubernetes again', async () => {
      const secrets = '/api/v1/namespaces/shop-1/secrets';
      const look = async (): Promise<object> => {
        const { data, type, metadata } = await kube.client.get(`${secrets}/web-pki`);
        return { data, type, labels: metadata['labels'] };
      };
      const before = await look();
      const { folder: store, identityFile } = system.stores['main']!;
      await runJson([
        ...['restore', 'latest', '--store', store, '--key-file', identityFile, '--cluster', WEB],
        ...['--attachments', at('attached')],
      ]);
      await kube.client.delete(`${secrets}/web-pki`);
      const manifest = parse(await readFile(at(`attached/${WEB}.secrets.yaml`), 'utf8')) as ApiObject;
      await kube.client.create(`${secrets}?fieldValidation=Strict`, manifest);
      expect(await look()).toEqual(before);
    });

    it('runs a drill for a BackupRun of type Drill', async () => {
      const run = await createBackupRun('drill', { target: 'web', type: 'Drill' });
      await untilCondition(run, 'Complete', 'Complete', { minutes: 4 });
      await eventually('the target reports the drill', MINUTE, async () => {
        const { status } = await kube.client.get<Resource>(first);
        return JSON.stringify(status).includes('Passed') ? undefined : JSON.stringify(status);
      });
    });

    it('fails a run that exceeds its deadline, and one that overrides the team label', async () => {
      const runWithoutTarget = await createBackupRun('nobody', { target: 'nobody', deadlineSeconds: 1 });
      const otherTeam = await createBackupRun('other-team', { target: 'web', labels: { team: 'other' } });
      const late = await untilCondition(runWithoutTarget, 'Failed', 'Failed');
      expect(late.message).toContain('The BackupTarget nobody does not exist');
      const refused = await untilCondition(otherTeam, 'Failed', 'Failed');
      expect(refused.message).toContain('label team');
      await expect(kube.client.mergePatch(runWithoutTarget, { spec: { target: 'web' } })).rejects.toThrow(
        'create a new BackupRun',
      );
    });

    it('rejects targets that are invalid or that the rule of their namespace does not allow', async () => {
      await addSecret('strangers');
      await declare('strangers', 'web');
      await declare('shop-1', 'elsewhere', { store: 'other' });
      await declare('shop-1', 'of-others', { labels: { team: 'payments' } });
      await declare('shop-1', 'foreign-etcd', { endpoints: ofKube.endpoints });
      await declare('shop-1', 'wrong', { schedule: { cron: 'never' } });
      const reasons = await Promise.all(
        [
          ['strangers', 'web', 'NotAllowed'],
          ['shop-1', 'elsewhere', 'NotAllowed'],
          ['shop-1', 'of-others', 'NotAllowed'],
          ['shop-1', 'wrong', 'Invalid'],
          ['shop-1', 'foreign-etcd', 'NotAllowed'],
        ].map(([namespace, name, reason]) =>
          untilCondition(`${resourcePath('backuptargets', namespace!)}/${name!}`, 'Ready', reason!),
        ),
      );
      expect(reasons[3]!.message).toContain('cron');
      await untilRegistered([WEB]);
      for (const name of ['elsewhere', 'of-others', 'wrong', 'foreign-etcd'])
        await kube.client.delete(`${resourcePath('backuptargets', 'shop-1')}/${name}`);
    });

    it('reports the status of runs and targets by the kstatus conventions, from their creation on', async () => {
      const run = { apiVersion: 'etcd-kloset.io/v1alpha1', kind: 'BackupRun', metadata: { name: 'new' } };
      const runs = resourcePath('backupruns', 'shop-1');
      const created = await kube.client.create(`${runs}?dryRun=All`, { ...run, spec: { target: 'web' } });
      expect(created['status']).toEqual({ observedGeneration: -1, phase: 'Pending' });
      const summarize = async (resource: string): Promise<unknown[]> => {
        const { status } = await kube.client.get<Resource>(resource);
        const active = status!.conditions!.filter((each) => each.status === 'True');
        return [status!['observedGeneration'], ...active.map(({ type }) => type)];
      };
      expect(await summarize(`${runs}/before-upgrade`)).toEqual([1, 'Complete']);
      expect(await summarize(`${runs}/nobody`)).toEqual([1, 'Failed', 'Stalled']);
      expect(await summarize(first)).toEqual([1, 'Ready', 'Protected']);
      expect(await summarize(`${resourcePath('backuptargets', 'strangers')}/web`)).toEqual([1, 'Stalled']);
    });

    it('sends a renewed certificate to the API', async () => {
      const secret = '/api/v1/namespaces/shop-1/secrets/etcd-client';
      const { data } = await kube.client.get<{ data: Record<string, string> }>(secret);
      await kube.client.mergePatch(secret, {
        data: { 'ca.crt': await readFile(tenant.certificates!.stranger.ca, 'base64') },
      });
      expect((await untilCondition(first, 'Ready', 'Unreachable', { minutes: 3 })).message).toContain(
        'did not sign',
      );
      await kube.client.mergePatch(secret, { data });
      await untilCondition(first, 'Ready', 'Reached', { minutes: 3 });
    });

    it('distinguishes targets with the same name in two Kubernetes clusters', async () => {
      await addSecret('shop-1', berlin);
      await declare('shop-1', 'web', { store: 'other' }, berlin);
      await untilCondition(first, 'Ready', 'Reached', { of: berlin });
      const ofBerlin = { store: 'other', labels: { team: 'berlin' } };
      expect(await readClusterView('berlin.shop-1.web')).toMatchObject(ofBerlin);
      expect(await readClusterView(WEB)).toMatchObject({ store: 'main', labels: { team: 'shop' } });
    });

    it('reconciles all targets despite restarts, and with two replicas running', async () => {
      await addSecret('shop-2');
      const names = Array.from({ length: 50 }, (_, index) => `tenant-${index}`);
      const untilOnly = (left: readonly string[]): Promise<void> =>
        untilRegistered([WEB, 'berlin.shop-1.web', ...left.map((name) => `hq.shop-2.${name}`)]);
      // Pause the schedules, because this test checks only the registration.
      const schedule = { cron: '17 3 1 1 *', paused: true };
      const making = Promise.all(names.map((name) => declare('shop-2', name, { schedule })));
      for (const pause of [50, 400, 1000]) {
        await new Promise((resolve) => setTimeout(resolve, pause));
        await restart();
      }
      await making;
      await startController();
      await untilOnly(names);
      await untilAll('shop-2', 'Reached');

      const targets = resourcePath('backuptargets', 'shop-2');
      const [gone, changed] = [names.slice(0, 25), names.slice(25)];
      await Promise.all([
        ...gone.map((name) => kube.client.delete(`${targets}/${name}`)),
        ...changed.map((name) =>
          kube.client.mergePatch(`${targets}/${name}`, { spec: { objectiveSeconds: 600 } }),
        ),
        restart(),
      ]);
      await untilOnly(changed);
      await eventually('every cluster has the new RPO', 2 * MINUTE, async () => {
        const { items } = await bodyOf(api.GET('/v1/clusters', { params: { query: { limit: 200 } } }));
        const others = items.filter(({ name }) => name.startsWith('hq.shop-2.'));
        const old = others.filter(({ objectiveSeconds }) => objectiveSeconds !== 600);
        return old.length === 0 ? undefined : `${old.length} are not.`;
      });

      await kube.client.delete('/api/v1/namespaces/shop-2/secrets/etcd-client');
      await untilAll('shop-2', 'SecretMissing');
      await untilOnly(changed);
      await addSecret('shop-2');
      await untilAll('shop-2', 'Reached');
      // The two replicas must not undo each other's work, so no version may change any more.
      const before = await registered();
      await new Promise((resolve) => setTimeout(resolve, 20_000));
      expect(await registered()).toEqual(before);
    });

    it('creates BackupTargets for discovered clusters, and lists them with --dry-run', async () => {
      const labels = { hosted: 'yes' };
      const containers = [{ name: 'etcd', image: 'etcd' }];
      const set = (name: string, more: object = {}) => ({
        metadata: { name, labels: { ...labels, ...more } },
        spec: {
          serviceName: name,
          replicas: 3,
          selector: { matchLabels: labels },
          template: { metadata: { labels }, spec: { containers } },
        },
      });
      const sets = '/apis/apps/v1/namespaces/strangers/statefulsets';
      await kube.client.create(sets, set('hosted-1'));
      await kube.client.create(sets, set('hosted-2', { hosted: 'no' }));
      const reference = (keyPath: string) => ({
        secretReference: { name: 'etcd-client', namespace: 'shop-1', keyPath },
      });
      const certificate = reference('tls.crt');
      const dataStore = {
        apiVersion: 'kamaji.clastix.io/v1alpha1',
        kind: 'DataStore',
        metadata: { name: 'shared' },
        spec: {
          driver: 'etcd',
          endpoints: tenant.endpoints.map((url) => url.replace('https://', '')),
          tlsConfig: {
            certificateAuthority: { certificate: reference('ca.crt') },
            clientCertificate: { certificate, privateKey: reference('tls.key') },
          },
        },
      };
      const { apiVersion, kind } = dataStore;
      await kube.client.create(
        PLACES['CustomResourceDefinition']!,
        schemalessCrd(apiVersion, kind, 'Cluster'),
      );
      await eventually('the DataStore kind is served', MINUTE, () =>
        kube.client.create(`/apis/${apiVersion}/datastores`, dataStore).then(() => undefined, String),
      );
      const { stdout } = await run(process.execPath, [
        ...['apps/controller/dist/main.js', '--config', at('controller.yaml'), '--dry-run'],
      ]);
      expect(stdout).toContain('# 2 found in hq');
      expectTranscript('docs/services/hosted-control-planes.md', 'discovery', stdout, {
        'shop-1': 'kamaji-system',
      });
      expect(stdout).toContain('# 0 found in berlin');
      expect(stdout).toContain('hosted-1-2.hosted-1.strangers.svc:2379');
      // Discovery runs at startup and then once a minute. Restart to avoid the wait.
      await restart();
      await untilCondition(`${resourcePath('backuptargets', 'shop-1')}/shared`, 'Ready', 'Reached', {
        minutes: 3,
      });
      const { items } = await kube.client.list(resourcePath('backuptargets', 'strangers'));
      expect(items.map(({ metadata }) => metadata.name).sort()).toEqual(['hosted-1', 'web']);
      await kube.client.mergePatch(`${sets}/hosted-1`, { spec: { replicas: 5 } });
      await restart();
      await eventually('the target has the endpoints of five members', MINUTE, async () => {
        const { spec } = await kube.client.get(`${resourcePath('backuptargets', 'strangers')}/hosted-1`);
        return (spec as { endpoints: unknown[] }).endpoints.length === 5 ? undefined : JSON.stringify(spec);
      });
    });

    it('unregisters a cluster whose resource was deleted, and keeps its backups', async () => {
      await kube.client.delete(first);
      await eventually('the cluster is unregistered', MINUTE, async () =>
        (await registered()).has(WEB) ? 'It is still registered.' : undefined,
      );
      expect((await registered()).has('berlin.shop-1.web')).toBe(true);
      const query = { cluster: WEB };
      const { items } = await bodyOf(api.GET('/v1/snapshots', { params: { query } }));
      expect(items.length).toBeGreaterThan(1);
    });

    it('reports a recreated resource as protected only after a new backup', async () => {
      const schedule = { cron: '17 3 1 1 *' };
      await declare('shop-1', 'web', { schedule: { ...schedule, paused: true } });
      await untilCondition(first, 'Ready', 'Reached');
      const { newestProven: old } = (await readClusterView(WEB)).status;
      expect(old).toBeDefined();
      await untilCondition(first, 'Protected', 'NoProvenBackup');
      await kube.client.mergePatch(first, { spec: { schedule: { ...schedule, paused: false } } });
      await untilCondition(first, 'Protected', 'Proven');
      expect((await readClusterView(WEB)).status.newestProven!.id).not.toBe(old!.id);
    });

    it('has used every permission that the chart grants, and requested no other', async () => {
      const lines = (await readFile(at('audit.log'), 'utf8')).trimEnd().split('\n');
      const used = lines.flatMap((line) => {
        const { verb, objectRef } = JSON.parse(line) as AuditEvent;
        if (objectRef === undefined) return [];
        const { resource, subresource, apiGroup = '' } = objectRef;
        const what = subresource === undefined ? resource : `${resource}/${subresource}`;
        return [`${verb} ${what} ${apiGroup}`.trim()];
      });
      expect([...new Set(used)].sort()).toEqual([...permissions].sort());
    });
  },
);

const PLACES: Readonly<Record<string, string>> = {
  CustomResourceDefinition: '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
  ClusterRole: '/apis/rbac.authorization.k8s.io/v1/clusterroles',
  ClusterRoleBinding: '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings',
  Role: `/apis/rbac.authorization.k8s.io/v1/namespaces/${NAMESPACE}/roles`,
  RoleBinding: `/apis/rbac.authorization.k8s.io/v1/namespaces/${NAMESPACE}/rolebindings`,
  ServiceAccount: `/api/v1/namespaces/${NAMESPACE}/serviceaccounts`,
  Secret: `/api/v1/namespaces/${NAMESPACE}/secrets`,
};
