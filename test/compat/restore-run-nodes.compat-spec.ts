import { mkdir, mkdtemp, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describeWith, run } from '@etcd-kloset/testing';
import { PROGRAM } from '../e2e/support/command.ts';
import { inRepository } from '../shipping/support/repository.ts';
import { ZONE } from './support/imitated-nodes.ts';
import { type HostedNamespace, requireRestoreTools, RestoreBed } from './support/restore-bed.ts';

const labelSelector = { matchLabels: { app: 'etcd' } };
const APART = {
  affinity: {
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: ZONE, labelSelector }],
    },
  },
};
const SPREAD = {
  topologySpreadConstraints: [
    { topologyKey: ZONE, labelSelector, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' },
  ],
};
const RESTORED = { phase: 'Complete', outcome: 'Restored' };

const RESTORE_SCRIPT = inRepository('docs/examples/restore-statefulset.sh');
const REATTACH_SCRIPT = inRepository('docs/examples/reattach-old-volumes.sh');

await describeWith(
  requireRestoreTools(),
  'a restore with the real scheduler and StatefulSet controller',
  (tools) => {
    const bed = new RestoreBed(tools);
    let hosted: HostedNamespace;
    let count = 0;

    beforeAll(() => bed.start());
    afterAll(() => bed.stop());
    afterEach(async () => {
      bed.nodes.verification = 'Succeeded';
      bed.nodes.hangingVolumes.clear();
      for (const zone of 'abc') await bed.nodes.setNode(`node-${zone}1`);
      await bed.kubectl('delete nodes node-a2 node-b2 node-c2 --ignore-not-found');
      await hosted.kubectl('delete statefulset/etcd deployment/apiserver backuptarget/etcd --wait=false');
    });

    const addEtcd = async (options: Parameters<RestoreBed['addEtcd']>[1]): Promise<string[]> =>
      (hosted = await bed.addEtcd(`clusters-${++count}`, options)).listVolumes();
    const findNode = (pod: string): Promise<string> =>
      hosted.kubectl(`get pod ${pod} --output 'jsonpath={.spec.nodeName}'`);
    const listZones = async (): Promise<string> =>
      bed.kubectl(
        `get pv ${(await hosted.listVolumes()).join(' ')} --output 'jsonpath={.items[*].metadata.labels.zone}'`,
      );

    /** Loses a member's node, and adds another to its zone. */
    async function replaceNode(pod: string): Promise<void> {
      const node = await findNode(pod);
      await bed.nodes.setNode(node, { isLost: true });
      await bed.nodes.addNode(node.replace(/1$/, '2'));
      const status = { conditions: [{ type: 'Ready', status: 'False' }] };
      await bed.kube.client.mergePatch(`/api/v1/namespaces/${hosted.name}/pods/${pod}/status`, { status });
    }

    /** Makes a member Pending for good, by cordoning the only node of its zone. */
    async function strand(index: number): Promise<void> {
      const node = await findNode(`etcd-${index}`);
      await bed.kubectl(`cordon ${node}`);
      await hosted.kubectl(`delete pod etcd-${index}`);
    }

    /** Runs the script of the manual procedure. Its `kubectl exec` works on folders of this machine. */
    async function runManualRestore(variables: NodeJS.ProcessEnv): Promise<unknown> {
      const folder = await mkdtemp(path.join(bed.etcd.folder, 'manual-'));
      const bin = path.join(folder, 'bin');
      await mkdir(bin);
      await symlink(
        path.join(import.meta.dirname, 'support/kubectl-without-kubelet.sh'),
        path.join(bin, 'kubectl'),
      );
      await writeFile(
        path.join(bin, 'etcd-kloset'),
        `#!/bin/sh\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`,
        { mode: 0o755 },
      );
      const { folder: store, identityFile } = bed.system.stores['main']!;
      const env = {
        ...bed.environment,
        PATH: `${bin}:${bed.environment['PATH']!}`,
        KUBECTL: tools[3],
        VOLUMES: folder,
        ETCD_KLOSET_STORE: store,
        ETCD_KLOSET_KEY_FILE: identityFile,
        ETCD_KLOSET_CLUSTER: `${hosted.name}.etcd`,
        SNAPSHOT: await hosted.kubectl(
          "get backuptarget etcd --output 'jsonpath={.status.firstBackup.snapshot}'",
        ),
        NAMESPACE: hosted.name,
        SET: 'etcd',
        COUNT: '3',
        FOLDER: '.',
        ...variables,
      };
      return run('sh', [RESTORE_SCRIPT], { cwd: folder, env });
    }

    it.each(['OrderedReady', 'Parallel'])(
      'replaces members that crash, hang and are on a lost node under %s',
      async (podManagementPolicy) => {
        const old = await addEtcd({ set: { podManagementPolicy }, pod: APART });
        const zones = await listZones();
        bed.nodes.damagedVolumes.add(old[0]!);
        bed.nodes.hangingVolumes.add(old[1]!);
        await replaceNode('etcd-2');
        expect(await hosted.restore('run')).toMatchObject(RESTORED);
        expect(await listZones()).toBe(zones);
        expect(
          await hosted.kubectl(
            "get pvc --selector etcd-kloset.io/data=before --output 'jsonpath={.items[*].spec.volumeName}'",
          ),
        ).toBe(old.join(' '));
      },
    );

    it('rolls back past a first member that is Pending, and restores it in another zone at the second attempt', async () => {
      const old = await addEtcd({
        pod: {
          topologySpreadConstraints: [
            { ...SPREAD.topologySpreadConstraints[0], whenUnsatisfiable: 'ScheduleAnyway' },
          ],
        },
      });
      const [node, zones] = [await findNode('etcd-0'), await listZones()];
      expect(new Set(zones.split(' ')).size).toBe(3);
      await strand(0);
      bed.nodes.verification = 'Failed';
      expect(await hosted.restore('first')).toMatchObject({ outcome: 'RolledBack' });
      await hosted.waitForMembers(2);
      expect(await hosted.listVolumes()).toEqual(old);

      bed.nodes.verification = 'Succeeded';
      expect(await hosted.restore('second')).toMatchObject(RESTORED);
      await bed.kubectl(`uncordon ${node}`);
      expect((await listZones()).slice(2)).toBe(zones.slice(2));
      expect((await listZones())[0]).not.toBe(zones[0]);
    });

    it.each([
      ['required anti-affinity', APART],
      ['a topology spread constraint', SPREAD],
    ])(
      'keeps three zones under %s while one is full, and is refused after one is lost',
      async (rule, pod) => {
        await addEtcd({ pod });
        const [node, zones] = [await findNode('etcd-2'), await listZones()];
        await bed.nodes.setNode(node, { maxPods: 1 });
        await hosted.start('run');
        const waiting = await hosted.waitUntil('run', ({ message }) =>
          /fill-2 is running.*Too many pods/.test(message),
        );
        expect([
          waiting.phase,
          await hosted.kubectl("get statefulset etcd --output 'jsonpath={.spec.replicas}'"),
        ]).toEqual(['Running', '3']);
        await bed.nodes.setNode(node);
        expect(await hosted.waitUntil('run', () => false)).toMatchObject(RESTORED);
        expect(await listZones()).toBe(zones);

        await bed.nodes.setNode(node, { isLost: true });
        expect((await hosted.plan('lost')).plan!.summary).toMatch(
          new RegExp(`^Refused: .*${rule.replace(/^a /, '')} for ${ZONE}`),
        );
      },
    );

    it('is reversed by the manual’s script for the `before` claims', async () => {
      const old = await addEtcd({ pod: APART });
      const { plan } = await hosted.restore('run');
      const restored = await hosted.listVolumes();
      const env = { ...bed.environment, NAMESPACE: hosted.name, SET: 'etcd' };
      await expect(run('sh', [REATTACH_SCRIPT], { env: { ...env, PLAN: 'typo' } })).rejects.toThrow();
      expect(await hosted.listVolumes()).toEqual(restored);
      await run('sh', [REATTACH_SCRIPT], { env: { ...env, PLAN: plan!.id } });
      await hosted.waitForMembers(3);
      expect(await hosted.listVolumes()).toEqual(old);
      expect(bed.nodes.destroyedVolumes.filter((name) => [...old, ...restored].includes(name))).toEqual([]);
    });

    it('by the manual procedure stops members that crash or are on a lost node, and replaces a lost volume', async () => {
      // While a lease has not expired, `restore` refuses a cluster token that it did not choose itself.
      const client = await bed.etcd.createClient();
      await client.put('/lock', 'held', await client.grantLease(3600));
      const old = await addEtcd({ pod: APART });
      bed.nodes.damagedVolumes.add(old[1]!);
      await replaceNode('etcd-2');
      await runManualRestore({ LOST: 'etcd-2' });
      bed.nodes.damagedVolumes.clear();
      await hosted.waitForMembers(3);
      expect((await hosted.listVolumes()).map((name) => old.includes(name))).toEqual([true, true, false]);
    });

    it('by the manual procedure starts the healthy members again after a failure, although the first one crashes', async () => {
      const old = await addEtcd({ pod: APART });
      bed.nodes.damagedVolumes.add(old[0]!);
      await expect(runManualRestore({ FAIL: '* etcd-2-volume *tar -x*' })).rejects.toThrow(
        'injected failure',
      );
      await hosted.waitForMembers(2);
      expect(await hosted.listVolumes()).toEqual(old);
    });
  },
);
