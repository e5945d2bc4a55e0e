/*
 * The chart of the previous release backs up its own cluster on cp1 with `kubeadm.enabled`, and the joined cluster prod on cp6
 * through port-forwarding. Each step of the upgrade is first forgotten, and then taken. Each test continues the one before.
 */
import { parse } from 'yaml';
import { text } from '../shipping/support/repository.ts';
import { editValues } from './support/chart-installation.ts';
import { PRODUCT_IMAGE } from './support/images.ts';
import { installOtherCluster } from './support/other-cluster.ts';
import {
  expectRestorePointsKept,
  listRestorePoints,
  PreviousRelease,
  type RestoreRange,
  SWITCH_TO_NEW_RELEASE,
  UPGRADE_PAGE,
} from './support/previous-release.ts';
import { Steps } from './support/steps.ts';
import { useCluster } from './support/test-cluster.ts';
import { fillPlaceholders, prepareForChart, prepareNode, readCommands } from './support/workstation.ts';

const CHART_PAGE = 'docs/services/kubernetes.md';
const [SAVE_VALUES, APPLY_VALUES, HELM_TEST, LIST_POINTS] = readCommands(
  UPGRADE_PAGE,
  'Upgrade the chart',
) as [string, string, string, string];
const [UPGRADE_JOIN_JOB] = readCommands(UPGRADE_PAGE, 'Upgrade the join jobs') as [string];
const [CREATE_KEY, HAND_OVER] = readCommands(UPGRADE_PAGE, 'Replace `kubeadm.enabled`') as [string, string];
const TOLERATIONS = parse(/^ *(tolerations: .*)/m.exec(text(UPGRADE_PAGE))![1]!) as object;
const [USE_CI_KEY, GATE] = readCommands('docs/services/request-backups.md', 'Request a backup') as [
  string,
  string,
];
const CONNECT = `{ ${readCommands('docs/monitoring.md', 'Connect to the API')[0]!} } >/dev/null\n`;
const FOR_PROD = 'export KUBECONFIG=/root/prod.conf\n';
const STORE = fillPlaceholders(
  "--store 's3://etcd-backups/main?region=eu-central-1&lock=compliance:30d' --key-file ~/etcd-owner.key",
);
const LIST_PROBLEMS = `${CONNECT}kloset "$KLOSET_API/problems" | jq -c '.items[] | select(.endedAt == null)'`;
const DIAGNOSIS = `kubectl -n etcd-kloset get pods; kubectl -n etcd-kloset get events | tail -n 15
  kubectl -n etcd-kloset logs -l app.kubernetes.io/instance=etcd-kloset --prefix --tail 30
  for file in $KUBECONFIG ~/prod.conf; do
    kubectl --kubeconfig $file -n kube-system get pods -l app.kubernetes.io/name=etcd-kloset-join
    kubectl --kubeconfig $file -n kube-system logs -l app.kubernetes.io/name=etcd-kloset-join --prefix --tail 15
  done
  grep '"blocks"' ~/slack.jsonl | jq -r .text
  ${LIST_PROBLEMS}`;

describe('a chart installation of the previous release', () => {
  const cluster = useCluster({ controlPlanes: 1 }, { shared: true });
  const steps = new Steps(() => cluster().desk, DIAGNOSIS);
  const runProgram = (words: string): Promise<string> => steps.run(words, `etcd-kloset ${words} ${STORE}`);
  const readSecrets = (): Promise<string> =>
    cluster().kubectl(
      "-n etcd-kloset get secrets etcd-kloset-api-keys etcd-kloset-writer-key etcd-kloset-keeper-key etcd-kloset-definitions -o 'jsonpath={.items[*].data}'",
    );
  const readImage = (): Promise<string> =>
    cluster().kubectl(
      "-n etcd-kloset get deployment etcd-kloset-api -o 'jsonpath={.spec.template.spec.containers[0].image}'",
    );
  let before: { image: string; secrets: string; restorePoints: RestoreRange[] };

  /** Creates a namespace in both clusters, and waits until continuous backup has stored it. */
  async function writeAndAwaitChangeLogs(namespace: string, options = ''): Promise<void> {
    await steps.sh(`kubectl create namespace ${namespace}; ${FOR_PROD}kubectl create namespace ${namespace}`);
    for (const name of ['kubernetes', 'prod']) {
      await steps.waitFor(
        `${namespace} in the change log of ${name}`,
        `etcd-kloset get latest /registry/namespaces/${namespace} --cluster ${name} ${options} ${STORE}`,
      );
    }
  }

  /** Waits until a problem of a cluster is open, and Slack has its title. */
  async function awaitProblem(code: string, name: string): Promise<object> {
    const problem = JSON.parse(
      await steps.waitFor(
        `${code} of ${name}`,
        `${LIST_PROBLEMS} | jq -se 'map(select(.code == "${code}" and .clusters == ["${name}"]))[0]'`,
      ),
    ) as { title: string };
    await steps.waitFor(`${code} in Slack`, `grep '"blocks"' ~/slack.jsonl | grep -F '${problem.title}'`);
    return problem;
  }

  it('is installed by its own manual', async () => {
    const { hosts, desk } = cluster();
    const [management, prod] = [hosts.host('cp1'), hosts.host('cp6')];
    const installProd = async (): Promise<string> => {
      await prod.bootBlank();
      return installOtherCluster(prod, 'kubernetes', await management.sh('cat cluster.yaml'));
    };
    const [[image], kubeconfig] = await Promise.all([prepareForChart(cluster()), installProd()]);
    await desk.writeFile('prod.conf', kubeconfig);
    const previous = await PreviousRelease.build(hosts);
    const previousImage = await previous.buildImage(hosts);
    await Promise.all([
      management.importImage(previousImage),
      prepareNode(prod, [previousImage, image!]),
      previous.useOnWorkstation(hosts),
    ]);

    const writeValues = previous
      .readCommands(CHART_PAGE, 'Write the values')
      .join('')
      .replace('10.0.0.0/16', '10.77.0.0/24')
      .replaceAll('follow: 1m', 'follow: 10s');
    const [install] = previous.readCommands(CHART_PAGE, 'Install with Helm');
    // The values file lacks this setting until the release's values are saved.
    await steps.run('helm install', `${writeValues}${install!.trim()} --set podLabels.team=platform`);
    const join = previous.readCommands('docs/services/add-clusters.md', 'Join a cluster').join('');
    await steps.waitFor('the Gateway', CONNECT);
    await steps.run('join prod', FOR_PROD + join);
    await writeAndAwaitChangeLogs('before-the-upgrade', '--time now');
    before = {
      image: await readImage(),
      secrets: await readSecrets(),
      restorePoints: await listRestorePoints(runProgram),
    };
    expect(before.image).toBe(`registry.example.net/etcd-kloset:${previous.version}`);
  });

  it('is left as it is while its values have removed keys, which Helm names', async () => {
    await steps.run('save the values', `${SWITCH_TO_NEW_RELEASE}\n${SAVE_VALUES}`);
    const refusal = await steps.run('helm upgrade with the old values', `exec 2>&1; ! ${APPLY_VALUES}`);
    for (const key of ['kubeadm', 'portForward', 'allowedEndpoints']) expect(refusal).toContain(key);
    expect(await readImage()).toBe(before.image);
  });

  it('is upgraded with its keys', async () => {
    const entry = JSON.parse(await steps.run('create the join key', CREATE_KEY)) as object;
    await editValues(cluster(), (values) => {
      expect(values).toMatchObject({ podLabels: { team: 'platform' } });
      const { joinKeys } = values.config.api;
      const fleetKey = joinKeys[0]!;
      joinKeys[0] = { ...fleetKey, portForward: undefined, allowedEndpoints: undefined };
      joinKeys.push({ ...entry, ca: fleetKey['ca'], follow: '10s' });
      return { ...values, kubeadm: undefined, ...TOLERATIONS };
    });
    // A fresh kubeadm cluster has this taint, which the test cluster has removed.
    await cluster().kubectl('taint nodes --all node-role.kubernetes.io/control-plane=:NoSchedule');
    await steps.run('helm upgrade', APPLY_VALUES);
    expect(await readImage()).toBe(PRODUCT_IMAGE);
    expect(await readSecrets()).toBe(before.secrets);
  });

  it('pages with the command until the joined cluster has the new manifest, and then backs it up', async () => {
    expect(await awaitProblem('join.outdated', 'prod')).toMatchObject({
      severity: 'critical',
      remedy: expect.stringContaining('https://backups.example.net/v1/join/manifest?cluster=prod') as string,
    });
    const output = await steps.run('upgrade the join job', FOR_PROD + UPGRADE_JOIN_JOB);
    expect(output).toMatch(/^serviceaccount "etcd-kloset-port-forward" deleted/m);
    await steps.run('a backup of prod with the CI key', USE_CI_KEY + GATE);
  });

  it('pages until its own cluster has joined, and then backs it up', async () => {
    expect(await awaitProblem('cluster.left-out', 'kubernetes')).toMatchObject({
      severity: 'critical',
      remedy: expect.stringContaining('hand its name over') as string,
    });
    await steps.run('hand the name over', CONNECT + HAND_OVER);
    await steps.run('a backup of kubernetes', CONNECT + GATE.replace('/prod/', '/kubernetes/'));
  });

  it('has all its restore points, continuous backup, and no problem that needs a step', async () => {
    await writeAndAwaitChangeLogs('after-the-upgrade');
    await expectRestorePointsKept(before.restorePoints, runProgram);
    await steps.run('helm test', HELM_TEST);
    const listing = await steps.run('list the restore points', CONNECT + LIST_POINTS);
    for (const name of ['kubernetes', 'prod']) expect(listing).toContain(name);
    // The change log has a gap if etcd has compacted the revisions of the pause. The toleration replaces Redis's pod,
    // which has no volume, so a warning says that the team's queue may have missed events.
    await steps.waitFor(
      'the end of the problems',
      `${LIST_PROBLEMS} | jq -se 'map(select(.severity != "info" and .code != "change-log.gap" and (.cause | contains("payments may have missed events") | not))) == []'`,
    );
  });
});
