import { bodyOf, createClient } from '@etcd-kloset/client';
import { type CommandFailedError, describeWith } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { backupThroughApi, clientOf } from '../e2e/support/services/api-calls.ts';
import { CONTROLLER, type HostedNamespace, requireRestoreTools, RestoreBed } from './support/restore-bed.ts';
import { schemalessCrd } from './support/schemaless-crd.ts';
import { expectTranscript } from '../e2e/support/transcript.ts';

/** Two screens of 55 lines. */
const MAX_DESCRIBE_LINES = 110;

await describeWith(requireRestoreTools(), 'RestoreRuns under the chart’s permissions', (tools) => {
  const bed = new RestoreBed(tools);
  let shop: HostedNamespace;

  beforeAll(async () => {
    await bed.start();
    await bed.kube.client.create(
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
      schemalessCrd('kamaji.clastix.io/v1alpha1', 'TenantControlPlane'),
    );
    for (const name of ['bank', 'backups-only']) await bed.kubectl(`create namespace ${name}`);
    for (const name of ['etcd-kloset', 'bank', 'kube-system'])
      await bed.kubectl(
        `--namespace ${name} create secret generic etcd-kloset-owner-key --from-literal=identity.txt=test`,
      );
    shop = await bed.addEtcd('clusters-shop');
  });
  afterAll(() => bed.stop());

  /** Returns the output of a request, or the reason why it was refused. */
  const attempt = (user: string, namespace: string, words: string, object?: object): Promise<string> =>
    bed
      .kubectl(`--as ${user} --namespace ${namespace} ${words}`, object && JSON.stringify(object))
      .catch(
        (error: unknown) =>
          (error as CommandFailedError).stdout.trim() || (error as CommandFailedError).stderr,
      );
  const readCluster = (cluster: string) =>
    bodyOf(clientOf(bed.system).GET('/v1/clusters/{cluster}', { params: { path: { cluster } } }));

  describe('a run', () => {
    it('and its target look as the manual shows', async () => {
      await shop.kubectl('wait --for=condition=Protected backuptarget/etcd --timeout=5m');
      expectTranscript('docs/services/controller.md', 'targets', await shop.kubectl('get backuptargets'), {
        'NAME ': 'NAME   ',
        etcd: 'prod-1',
      });
      const { plan } = await shop.plan('undo-deletion');
      await shop.kubectl('delete restorerun undo-deletion --timeout=5m');
      expectTranscript('docs/services/restore-run.md', 'plan', plan!.summary, {
        'clusters-shop': 'clusters-prod',
      });
    });

    it('pauses the backups during the swap, takes one after a rollback, and fits on two screens', async () => {
      const countLines = async (name: string): Promise<number> => {
        return (await shop.kubectl(`describe restorerun ${name}`)).split('\n').length;
      };
      bed.nodes.verification = 'Running';
      await shop.start('cancelled');
      await shop.reach('cancelled', 'VerifyCluster');
      const paused = await readCluster('clusters-shop.etcd');
      expect(paused.suspended).toBe(true);
      expect(await countLines('cancelled')).toBeLessThanOrEqual(MAX_DESCRIBE_LINES);
      await bed.etcd.etcdctl(['put', '/tenant-a/served', 'x']);
      await shop.kubectl('delete restorerun cancelled --timeout=5m');
      await pollUntil(async () => (await readCluster('clusters-shop.etcd')).followSeconds === 10);

      bed.nodes.verification = 'Succeeded';
      const { plan, phase } = await shop.restore('complete');
      expect([phase, plan!.point.revision]).toEqual(['Complete', 3]);
      expect(await countLines('complete')).toBeLessThanOrEqual(MAX_DESCRIBE_LINES);
    });

    it('counts a tenant’s keys before the approval, and gives no Job a ticket until then', async () => {
      // The follower stores the newer key, so `latest` would include it.
      const { snapshot } = await backupThroughApi(bed.system, 'clusters-shop.etcd');
      await bed.etcd.etcdctl(['put', '/tenant-a/newer', 'x']);
      const { plan } = await shop.plan('tenant', { snapshot }, { prefix: '/tenant-a/', clients: [] });
      expect(plan!.summary).toContain('0 to create, 0 to overwrite, 1 to delete');
      expect(await shop.kubectl('get jobs,secrets --output name')).toBe('');
    });
  });

  describe('the list of open problems', () => {
    const listOpen = async (): Promise<string[]> =>
      (await bodyOf(clientOf(bed.system).GET('/v1/problems'))).items
        .map(({ code }) => code)
        .filter((code) => code.startsWith('restore.'));
    const waitForOpen = (...codes: string[]): Promise<boolean> =>
      pollUntil(async () => (await listOpen()).sort().join() === codes.join(), { intervalMs: 1000 });

    it('has a refused and a failed run until they are deleted', async () => {
      bed.nodes.verification = 'Failed';
      expect((await shop.plan('refused', {}, { statefulSet: 'typo' })).phase).toBe('Failed');
      expect((await shop.restore('failed')).outcome).toBe('RolledBack');
      bed.nodes.verification = 'Succeeded';
      await waitForOpen('restore.failed', 'restore.refused');
      await shop.kubectl('delete restorerun refused failed');
      await waitForOpen();
    });

    it('has a run whose controller died while etcd was stopped, until another continues it', async () => {
      const hosted = await bed.addEtcd('clusters-stuck');
      bed.nodes.verification = 'Running';
      await hosted.start('stuck', {}, undefined, 30);
      await hosted.reach('stuck', 'VerifyCluster');
      await bed.killController();
      await waitForOpen('restore.stuck');
      await bed.installController();
      await hosted.kubectl('delete restorerun stuck --timeout=5m');
      bed.nodes.verification = 'Succeeded';
      await waitForOpen();
    });
  });

  describe('an approver', () => {
    beforeAll(async () => {
      await shop.kubectl('create rolebinding approver --clusterrole=unnamed-restores-approver --user=alice');
      await shop.kubectl(
        'create role author --verb=create,get,patch --resource=restoreruns,restoreruns/status',
      );
      await shop.kubectl('create rolebinding author --role=author --user=bob');
    });
    const approve = (user: string, name: string): Promise<string> =>
      attempt(
        user,
        shop.name,
        `annotate --overwrite restorerun/tenant etcd-kloset.io/approved-plan=any etcd-kloset.io/approved-by=${name}`,
      );

    it('approves under their own name, which an author and the controller cannot', async () => {
      expect(await approve('alice', 'carol')).toContain('your own user name');
      for (const user of ['bob', CONTROLLER])
        expect(await approve(user, user)).toContain('needs the verb approve');
      expect(await approve('alice', 'alice')).toContain('annotated');
    });

    it('cannot create, change or delete a run, read a ticket, or approve in another namespace', async () => {
      for (const request of [
        'create restoreruns',
        'delete restoreruns',
        'get secrets',
        'update restoreruns --subresource=status',
      ])
        expect([request, await attempt('alice', shop.name, `auth can-i ${request}`)]).toEqual([
          request,
          'no',
        ]);
      expect(await attempt('alice', 'bank', 'auth can-i patch restoreruns')).toBe('no');
      const change = `patch restorerun tenant --type merge --patch '{"spec":{"into":{"prefix":"/"}}}'`;
      expect(await attempt('alice', shop.name, change)).toContain('immutable');
    });

    it('is needed even by an author who may write the status', async () => {
      const forge = `patch restorerun tenant --subresource status --type merge --patch '{"status":{"phase":"Running"}}'`;
      expect(await attempt('bob', shop.name, forge)).toContain('only the controller');
    });

    it('cannot restore the backups of another namespace', async () => {
      expect((await shop.plan('foreign', { cluster: 'bank.etcd' })).message).toContain(
        'does not belong to this namespace',
      );
    });
  });

  describe('the controller’s service account', () => {
    const create = (namespace: string, object: object): Promise<string> =>
      attempt(CONTROLLER, namespace, 'create --validate=false --filename -', object);
    const bind = (namespace: string, role: string, user = CONTROLLER): Promise<string> =>
      attempt(CONTROLLER, namespace, `create rolebinding test-${role} --clusterrole=${role} --user=${user}`);

    it('uses Secrets and creates pods in a namespace that may restore, and lists pods and scales Deployments anywhere', async () => {
      for (const request of [
        'get secrets',
        'create pods',
        'delete persistentvolumeclaims',
        'patch persistentvolumes',
      ])
        expect([request, await attempt(CONTROLLER, shop.name, `auth can-i ${request}`)]).toEqual([
          request,
          'yes',
        ]);
      for (const request of ['patch deployments --subresource=scale', 'list pods'])
        expect([request, await attempt(CONTROLLER, 'bank', `auth can-i ${request}`)]).toEqual([
          request,
          'yes',
        ]);
    });

    it.each(['etcd-kloset', 'kube-system', 'bank'])(
      'gets no Secret and runs no pod in %s',
      async (namespace) => {
        for (const role of ['unnamed-controller-reads-secrets', 'unnamed-restores-in-namespace'])
          expect(await bind(namespace, role)).toContain('controller.rules does not allow');
        expect(await attempt(CONTROLLER, namespace, 'get secret etcd-kloset-owner-key')).toContain(
          'Forbidden',
        );
        for (const request of [
          'list secrets',
          'create secrets',
          'create pods',
          'create jobs',
          'patch deployments',
          'create pods --subresource=exec',
          'create serviceaccounts --subresource=token',
        ])
          expect([request, await attempt(CONTROLLER, namespace, `auth can-i ${request}`)]).toEqual([
            request,
            'no',
          ]);
      },
    );

    it('binds only its own roles, only to itself, and the role for restores only where they are allowed', async () => {
      expect(await bind(shop.name, 'cluster-admin')).toMatch(/not currently held|does not allow/);
      expect(await bind(shop.name, 'unnamed-restores-in-namespace', 'mallory')).toContain('only to itself');
      expect(await bind('backups-only', 'unnamed-restores-in-namespace')).toContain('does not allow');
      expect(await bind('backups-only', 'unnamed-controller-reads-secrets')).toContain('created');
      expect(await attempt(CONTROLLER, shop.name, 'auth can-i delete persistentvolumes')).toBe('no');
    });

    const container = { name: 'test', image: 'test' };
    it.each([
      ['a host path', { volumes: [{ name: 'host', hostPath: { path: '/' } }] }, 'access to its node'],
      ['the host’s processes', { hostPID: true }, 'access to its node'],
      [
        'a privileged container',
        { initContainers: [{ ...container, name: 'init', securityContext: { privileged: true } }] },
        'access to its node',
      ],
      [
        'a capability',
        { containers: [{ ...container, securityContext: { capabilities: { add: ['SYS_ADMIN'] } } }] },
        'access to its node',
      ],
      ['a mounted token', { automountServiceAccountToken: true }, 'service account token'],
      [
        'a projected token',
        {
          volumes: [{ name: 'token', projected: { sources: [{ serviceAccountToken: { path: 'token' } }] } }],
        },
        'service account token',
      ],
    ])('creates no pod or Job with %s', async (_, fields, reason) => {
      const spec = {
        containers: [container],
        restartPolicy: 'Never',
        serviceAccountName: 'default',
        automountServiceAccountToken: false,
        ...fields,
      };
      const metadata = { name: 'test', labels: { 'etcd-kloset.io/restore-run': 'any' } };
      expect(await create(shop.name, { apiVersion: 'v1', kind: 'Pod', metadata, spec })).toContain(reason);
      expect(
        await create(shop.name, {
          apiVersion: 'batch/v1',
          kind: 'Job',
          metadata,
          spec: { template: { spec } },
        }),
      ).toContain(reason);
    });

    it('gets no token through a Secret, and changes no Secret but those of its Jobs', async () => {
      const metadata = { name: 'token', annotations: { 'kubernetes.io/service-account.name': 'default' } };
      const token = {
        apiVersion: 'v1',
        kind: 'Secret',
        type: 'kubernetes.io/service-account-token',
        metadata,
      };
      expect(await create(shop.name, token)).toContain('only the Secrets of its Jobs');
      await shop.kubectl('create secret generic certificates');
      expect(await attempt(CONTROLLER, shop.name, 'delete secret certificates')).toContain(
        'only the Secrets of its Jobs',
      );
    });

    it('pauses an operator’s resource, and changes nothing else in it', async () => {
      const tenant = {
        apiVersion: 'kamaji.clastix.io/v1alpha1',
        kind: 'TenantControlPlane',
        metadata: { name: 'prod' },
        spec: { a: { b: 1 } },
      };
      await bed.kubectl('--namespace bank create --filename -', JSON.stringify(tenant));
      const patch = (change: object): Promise<string> =>
        attempt(
          CONTROLLER,
          'bank',
          `patch tenantcontrolplane prod --type merge --patch '${JSON.stringify(change)}'`,
        );
      for (const value of ['true', null])
        expect(await patch({ metadata: { annotations: { 'kamaji.clastix.io/paused': value } } })).toMatch(
          /patched$/,
        );
      for (const change of [
        { spec: { a: { b: 2 } } },
        { spec: { a: null } },
        { metadata: { annotations: { image: 'other' } } },
      ])
        expect(await patch(change)).toContain('only pause and resume');
    });

    it('has an API key that gets tickets for declared clusters only', async () => {
      const params = { path: { cluster: 'management' } };
      await bodyOf(
        clientOf(bed.system).PUT('/v1/clusters/{cluster}', {
          params,
          body: { store: 'main', endpoints: [...bed.etcd.endpoints] },
        }),
      );
      await backupThroughApi(bed.system, 'management');
      const api = createClient({ url: bed.system.apiUrl, key: bed.controllerKey });
      const issue = async (cluster: string): Promise<number> =>
        (
          await api.POST('/v1/snapshots/{snapshot}/tickets', {
            params: { path: { snapshot: 'latest' } },
            body: { cluster },
          })
        ).response.status;
      expect([await issue('clusters-shop.etcd'), await issue('management')]).toEqual([200, 404]);
    });
  });

  describe('a namespace that is deleted during a run and created again', () => {
    let hosted: HostedNamespace;
    let snapshot: string;

    it('gets none of the earlier volumes, and none is destroyed', async () => {
      hosted = await bed.addEtcd('clusters-reused');
      const old = await hosted.listVolumes();
      bed.nodes.verification = 'Running';
      ({ snapshot } = (await hosted.start('run')).plan!.point);
      await hosted.reach('run', 'VerifyCluster');
      const earlier = [...old, ...(await hosted.listVolumes())];
      await bed.kubectl(`delete namespace ${hosted.name} --timeout=5m`);
      bed.nodes.verification = 'Succeeded';
      hosted = await bed.addEtcd(hosted.name);
      expect((await hosted.listVolumes()).filter((name) => earlier.includes(name))).toEqual([]);
      const states = await bed.kubectl(
        `get pv ${earlier.join(' ')} --output 'jsonpath={.items[*].status.phase}'`,
      );
      expect(states.split(' ')).toEqual(Array(6).fill('Released'));
    });

    it('restores its own backups, and the earlier ones once an administrator allows it', async () => {
      expect((await hosted.plan('own')).phase).toBe('AwaitingApproval');
      const { message } = await hosted.plan('refused', { snapshot });
      const [, uid] = /earlier namespace.*adding (\S+) to inheritBackups/.exec(message)!;
      await bed.installController({ inheritBackups: [uid] });
      const warning: unknown = expect.stringContaining('an administrator has allowed that');
      expect((await hosted.start('allowed', { snapshot })).plan!.summary).toEqual(warning);
      const { phase, plan } = await hosted.waitUntil('allowed', () => false);
      expect([phase, plan!.warnings]).toEqual(['Complete', expect.arrayContaining([warning])]);
    });

    it('cannot register the earlier name for another team', async () => {
      await bed.kubectl(`delete namespace ${hosted.name} --timeout=5m`);
      await bed.installController({ labels: { team: 'bank' } });
      hosted = await bed.addEtcd(hosted.name, { isBackedUp: false });
      await hosted.apply({
        apiVersion: 'etcd-kloset.io/v1alpha1',
        kind: 'BackupTarget',
        metadata: { name: 'etcd' },
        spec: { store: 'main', endpoints: bed.etcd.endpoints },
      });
      await hosted.kubectl(
        `wait backuptarget/etcd --for=jsonpath='{.status.conditions[?(@.type=="Ready")].reason}'=NameTaken --timeout=2m`,
      );
      expect((await hosted.plan('other-team')).message).toContain('another value for the label team');
    });
  });
});
