/* The previous release is installed with the commands of its own manual, and upgraded with those of this one. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { run } from '@etcd-kloset/testing';
import { buildEarlierRelease, PREVIOUS_RELEASE } from '../compat/support/earlier-release.ts';
import { inRepository, text } from '../shipping/support/repository.ts';
import { APPLY_VALUES, callApi, readSlackMessages, runHelmTest } from './support/chart-installation.ts';
import { buildProductImage } from './support/images.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';
import { fillPlaceholders, prepareForChart, readCommands, runInRepository } from './support/workstation.ts';

const [SAVE_VALUES] = readCommands('docs/upgrading.md', 'Upgrade the chart');
const STORE = fillPlaceholders(
  "--store 's3://etcd-backups/main?region=eu-central-1' --key-file ~/etcd-owner.key",
);
const parseVersion = (manifest: string): string => (JSON.parse(manifest) as { version: string }).version;

describe('a chart installation of the previous release', () => {
  const cluster = useCluster({ controlPlanes: 1 });
  const sh = (script: string): Promise<string> => runInRepository(cluster().desk, script);
  const readSecrets = (): Promise<string> =>
    cluster().kubectl(
      "-n etcd-kloset get secrets etcd-kloset-api-keys etcd-kloset-writer-key etcd-kloset-keeper-key -o 'jsonpath={.items[*].data}'",
    );
  const readImage = (): Promise<string> =>
    cluster().kubectl(
      "-n etcd-kloset get deployment etcd-kloset-api -o 'jsonpath={.spec.template.spec.containers[0].image}'",
    );

  /** Creates a namespace, and waits until continuous backup has stored it. */
  async function writeAndAwaitChangeLog(namespace: string): Promise<void> {
    await cluster().kubectl(`create namespace ${namespace}`);
    await waitFor(
      `${namespace} in the change log`,
      () => sh(`etcd-kloset ls latest /registry/namespaces/ --time now ${STORE} | grep ${namespace}`),
      5000,
    );
  }

  it('is upgraded with its keys, its backups and its values, and without an alert', async () => {
    const { hosts, controlPlanes } = cluster();
    const release = (await buildEarlierRelease(PREVIOUS_RELEASE))!;
    const previousVersion = parseVersion(readFileSync(path.join(release, 'package.json'), 'utf8'));
    const previousImage = `registry.example.net/etcd-kloset:${previousVersion}`;
    await run(process.execPath, ['apps/cli/build.ts'], { cwd: release });
    await prepareForChart(cluster());
    await controlPlanes[0]!.importImage(await buildProductImage(hosts, previousImage, release));
    await sh('mv charts current-charts');
    await run('cp', ['-rL', path.join(release, 'charts'), path.join(hosts.share, 'repository')]);
    const previousPage = path.relative(inRepository(), path.join(release, 'docs/services/kubernetes.md'));
    const install = readCommands(previousPage, 'Install with Helm').slice(0, 3).join('').trim();
    await sh(`${install} --set kubeadm.cluster.follow=10s`);
    await runHelmTest(cluster());
    expect(await readImage()).toBe(previousImage);
    await writeAndAwaitChangeLog('before-the-upgrade');
    const secrets = await readSecrets();
    const [first] = JSON.parse(await sh(`etcd-kloset snapshots ${STORE} --json`)) as { snapshot: string }[];

    await sh(`rm -r charts; mv current-charts charts\n${SAVE_VALUES!}${APPLY_VALUES}`);

    expect(await readImage()).toBe(`registry.example.net/etcd-kloset:${parseVersion(text('package.json'))}`);
    expect(await readSecrets()).toBe(secrets);
    await writeAndAwaitChangeLog('after-the-upgrade');
    // The snapshot of the previous release is the base of a point that the new follower has stored.
    await sh(`etcd-kloset restore ${first!.snapshot} --time now ${STORE} --output ~/snapshot.db`);
    await runHelmTest(cluster());
    expect(JSON.parse(await sh(`etcd-kloset check --read-data ${STORE} --json`))).toMatchObject({
      sound: true,
      gaps: [],
    });
    expect(await callApi(cluster(), 'GET', '/v1/clusters/kubernetes')).toMatchObject({ followSeconds: 10 });
    expect(await callApi(cluster(), 'GET', '/v1/problems')).toMatchObject({ items: [] });
    // Each `helm test` has sent one message.
    expect(await readSlackMessages(cluster())).toHaveLength(2);
  });
});
