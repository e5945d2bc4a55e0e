/*
 * The path for a fleet as printed, through a Gateway: a management cluster on cp1, and the cluster prod on cp6. The management
 * cluster is then lost twice. Each test continues the one before.
 */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { run } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { type ManualValues } from '../shipping/support/manual-values.ts';
import { inRepository, text } from '../shipping/support/repository.ts';
import {
  addManagementKey,
  APPLY_VALUES,
  editValues,
  joinManagementCluster,
  readSlackMessages,
  runHelmTest,
  runInTerminal,
  WRITE_VALUES,
} from './support/chart-installation.ts';
import { createGateway } from './support/gateway.ts';
import { type Host } from './support/hosts.ts';
import { installKubernetes } from './support/kubeadm.ts';
import { installOtherCluster } from './support/other-cluster.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';
import { prepareForChart, prepareNode, readCommands, runInRepository } from './support/workstation.ts';

const REQUESTS_PAGE = 'docs/services/request-backups.md';
const TEAM_PAGE = 'docs/services/team-restores.md';
const LOSS_PAGE = 'docs/services/management-cluster.md';
const GATE = readCommands(REQUESTS_PAGE, 'Request a backup').join('');
const [CONNECT] = readCommands('docs/monitoring.md', 'Connect to the API') as [string];
const [SET_STORE] = readCommands(LOSS_PAGE, 'Recover the management cluster') as [string];
const FOR_PROD = 'export KUBECONFIG=/root/prod.conf';
const SNAPSHOT = /^\d{8}t\d{9}z-[0-9a-f]{8}$/;
const ANSWERS = { ') [1]: ': '', 'Type yes: ': 'yes', 'to sign 2 definitions: ': 'yes' };

describe('the path for a fleet', () => {
  const cluster = useCluster({ controlPlanes: 1 }, { shared: true });
  const cp = (number: number): Host => cluster().hosts.host(`cp${number}`);
  const sh = (script: string): Promise<string> => runInRepository(cluster().desk, script);
  let images: string[];

  /** Runs commands in a terminal, and confirms each plan. The last one must succeed. @returns the transcript */
  async function runAsOperator(script: string): Promise<string> {
    const { code, stdout } = await runInTerminal(cluster().desk, script, ANSWERS);
    process.stderr.write(`$ ${script}\n${stdout}\n`);
    expect({ code, stdout }).toMatchObject({ code: 0 });
    return stdout;
  }

  /** Waits until the services protect these clusters, and the CI job's key still works. */
  async function expectProtected(...names: string[]): Promise<void> {
    expect(await sh(GATE)).toMatch(SNAPSHOT);
    await waitFor(
      'healthy clusters',
      async () => {
        const listed = await sh(`{ ${CONNECT} } >/dev/null
          kloset "$KLOSET_API/clusters" | jq -r '.items[] | "\\(.name) \\(.status.health.status)"'
          kloset "$KLOSET_API/problems" | jq -c '.items[] | select(.severity == "critical" and .endedAt == null)'`);
        expect(listed.split('\n')).toEqual(names.map((name) => `${name} healthy`));
      },
      5000,
    );
  }

  async function replaceHost(lost: Host, blank: Host): Promise<void> {
    await lost.powerOff();
    await blank.bootBlank();
    await prepareNode(blank, images);
  }

  it('has two clusters, a locked bucket and a Gateway at its start', async () => {
    images = await prepareForChart(cluster());
    await cp(6).bootBlank();
    await prepareNode(cp(6), images.slice(0, 1));
    const kubeconfig = await installOtherCluster(cp(6), 'kubernetes', await cp(1).sh('cat cluster.yaml'));
    await cluster().desk.writeFile('prod.conf', kubeconfig);
    // The hosts have no access to the npm registry.
    const consumer = path.join(cluster().hosts.share, 'consumer');
    mkdirSync(consumer);
    await run('npm', ['install', '--prefix', consumer, 'bullmq', 'ioredis']);
    expect(await sh(`${FOR_PROD}; kubectl get nodes -o name`)).toBe('node/cp6');
  });

  it('leads to a joined cluster, a gated CI job and its event', async () => {
    await sh(WRITE_VALUES);
    await addManagementKey(cluster());
    await sh(APPLY_VALUES);
    expect((await runHelmTest(cluster())).match(/(?<=^ok +Notification to )\w+/gm)).toEqual([
      'slack',
      'heartbeat',
      'payments',
    ]);
    await joinManagementCluster(cluster());
    await sh(`${FOR_PROD}\n${readCommands('docs/services/add-clusters.md', 'Join a cluster').join('')}`);
    expect(await sh(GATE)).toMatch(SNAPSHOT);

    await run('cp', [inRepository('docs/examples/consume-events.mjs'), `${cluster().hosts.share}/consumer`]);
    const [consume] = readCommands(REQUESTS_PAGE, 'Receive the event');
    await sh(`cd /share/consumer; ${consume!.trim()} >~/events.log 2>&1 &`);
    await waitFor('the event', () => sh(`grep '^backup.committed prod {.*"requesters":.*"ci"' ~/events.log`));
    await expectProtected('management', 'prod');
    expect(await readSlackMessages(cluster())).toHaveLength(1);
  });

  it('has locked the backups of the joined cluster, and backs it up continuously', async () => {
    const store = '--store "$STORE" --key-file ~/etcd-owner.key --cluster prod';
    expect(await sh(`${SET_STORE}etcd-kloset locks list ${store}`)).toMatch(/[1-9]\d* locked, 0 unlocked/);
    await sh(`${FOR_PROD}; kubectl create namespace followed`);
    await waitFor(
      'the namespace in the change log',
      () => sh(`${SET_STORE}etcd-kloset get latest /registry/namespaces/followed --time now ${store}`),
      10_000,
    );
  });

  it('lets a team restore through the Gateway after one more entry, and keeps the admin key', async () => {
    const created = await sh(readCommands(TEAM_PAGE, 'Give the team access')[0]!);
    const added = parse(/```yaml\n([^]*?)```/.exec(text(TEAM_PAGE))![1]!) as ManualValues;
    await editValues(cluster(), (values) => {
      values.config.api.keys.push({ ...added.config.api.keys[0], hash: /sha256:\w+/.exec(created)![0] });
      return { ...added, ...values };
    });
    await sh(APPLY_VALUES);
    // As the manual says, the old pod answers for some more seconds, and does not know the new key.
    await waitFor('the end of the old pod', () =>
      sh('[ "$(kubectl -n etcd-kloset get pods -l app.kubernetes.io/component=api -o name | wc -l)" = 1 ]'),
    );
    await cluster().desk.sh(
      'umask 077; mkdir team; cat >team/payments.key',
      /ek_payments_\S+/.exec(created)![0],
    );
    const restore = readCommands(TEAM_PAGE, "Prepare the team's workstation").join('');
    // The team's home folder has no credentials for the bucket.
    expect(
      await cluster().desk.sh(`export HOME=/root/team\n${restore.replace('cp1,cp2,cp3', 'cp6')}`),
    ).toContain('restored /root/team/prod.db');
    await expectProtected('management', 'prod');
  });

  // The maintenance worker looks for new clusters hourly, and at a restart such as that of the upgrade above.
  it('applies the printed retention to the joined cluster', async () => {
    const retention = await waitFor(
      'the retention in the stored policy',
      () =>
        sh(`${SET_STORE}etcd-kloset policy show --store "$STORE" --key-file ~/etcd-owner.key --cluster prod --json |
          jq -e '.clusters[0].policy.retention'`),
      5000,
    );
    expect(JSON.parse(retention)).toEqual({ hourly: 48, daily: 30, monthly: 12 });
  });

  it('recovers the lost management cluster from its own backup', async () => {
    await runHelmTest(cluster());
    await replaceHost(cp(1), cp(2));
    const [recover] = readCommands(LOSS_PAGE, 'Recover it from its own backup');
    const output = await runAsOperator(SET_STORE + recover!.replace('mgmt1,mgmt2,mgmt3', 'cp2'));
    expect(output).not.toContain('etcd-kloset setup');
    await sh(/remove their nodes: (.*)/.exec(output)![1]!);
    await waitFor('the API', () => sh(CONNECT), 5000);
    await waitFor(
      'the join job on the new host',
      () =>
        sh(`kubectl -n kube-system wait pods -l app.kubernetes.io/name=etcd-kloset-join \\
          --field-selector spec.nodeName=cp2 --for condition=Ready`),
      5000,
    );
    await sh(readCommands(LOSS_PAGE, 'Check the result')[0]!);
    await expectProtected('management', 'prod');
  });

  it('installs the services in a new cluster, also if the commands run twice, and advises no recovery', async () => {
    await replaceHost(cp(2), cp(3));
    await installKubernetes(cluster().desk, [cp(3)], []);
    await createGateway(cluster().hosts);
    await sh(': >~/slack.jsonl');

    const [issueKeys, install, retire] = readCommands(LOSS_PAGE, 'Install in a new cluster');
    expect(await runAsOperator(SET_STORE + issueKeys!)).toContain('prod');
    // An interactive shell continues after the objects that exist already.
    await runAsOperator(`set +e\n${SET_STORE}${issueKeys!}`);
    await sh(readCommands(TEAM_PAGE, 'Give the team access')[0]!.split('\n')[1]!);
    expect(install!.replaceAll(/^ {3}/gm, '')).toBe(APPLY_VALUES);
    await sh(install! + CONNECT + retire!);
    await joinManagementCluster(cluster(), 'management-2');
    await sh(readCommands(LOSS_PAGE, 'Check the result')[0]!);

    await expectProtected('management-2', 'prod');
    const messages = await readSlackMessages(cluster());
    process.stderr.write(`${messages.join('\n\n')}\n`);
    expect(messages.filter((message) => message.includes('etcd-kloset recover'))).toEqual([]);
    expect(
      await sh(`${FOR_PROD}; kubectl -n kube-system rollout restart daemonset/etcd-kloset-join
      ${readCommands('docs/services/add-clusters.md', 'Join a cluster')[1]!}`),
    ).toContain('successfully rolled out');
  });
});
