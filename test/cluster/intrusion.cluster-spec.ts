import { readSheetInstallCommand } from './support/chart-installation.ts';
import { BUCKET, defineS3Function, addMinioUser } from './support/minio.ts';
import { readMarker, writeMarker } from './support/recovery.ts';
import { installRelease, prepareRelease, runAsOperator, tryOnWorkstation } from './support/single-cluster.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';
import { fillPlaceholders, readCommands } from './support/workstation.ts';

const PAGE = 'docs/after-an-intrusion.md';
const [VARIABLES, CHECK, SHOW_POLICY, , VERIFY] = readCommands(PAGE, '2. Find out what happened, and when');
const RECOVER = readCommands(PAGE, '3. Recover onto blank hosts').join('');
const [COPY, PROTECT] = readCommands(PAGE, '4. Move to a clean store with new keys');
const STORE = fillPlaceholders("--store 's3://etcd-backups/prod?region=eu-central-1'");
const READ_ONLY_POLICY = JSON.stringify({
  Version: '2012-10-17',
  Statement: [
    {
      Effect: 'Allow',
      Action: ['s3:ListBucket', 's3:ListBucketVersions', 's3:GetObject', 's3:GetObjectVersion'],
      Resource: 'arn:aws:s3:::etcd-backups*',
    },
  ],
});
const PLANTED = 'planted-by-the-intruder';
const NEW_HOSTS = ['cp4', 'cp5'];

describe('a cluster of which one host misuses its keys and credentials', () => {
  const getCluster = useCluster({ controlPlanes: 3 }, { shared: true });
  let sheet: string;
  let before: string;

  /** Prefixes commands of the page with the values that its reader takes from the sheet and the logs. */
  const inDrawer = (script: string): string =>
    `cd drawer; PATH=$PWD/program:$PATH; BEFORE=${before}
    ${VARIABLES!.replace('=STORE_ID', `=${/--store-id (\w+)/.exec(sheet)![1]!}`)}${script.replaceAll('cp4,cp5,cp6', NEW_HOSTS.join())}`;

  async function saveHostCredentials(user: string, storeOption: string, file: string): Promise<void> {
    const { desk, hosts } = getCluster();
    const { stdout } = await tryOnWorkstation({ desk }, `etcd-kloset setup --print-policy ${storeOption}`);
    await desk.writeFile(file, (await addMinioUser(hosts, user, stdout)).join('\n'));
  }

  it('raises alarms from the other hosts after it forges, forgets, overwrites and hides backups', async () => {
    const cluster = getCluster();
    const { desk, controlPlanes } = cluster;
    const host = controlPlanes[1]!;
    await prepareRelease(cluster);
    await installRelease(desk, 'archive');
    await saveHostCredentials('hosts', STORE, 'hosts.csv');
    await runAsOperator(
      desk,
      `etcd-kloset setup --ssh cp1,cp2,cp3 ${STORE} --interval 5s --host-credentials hosts.csv --heartbeat ${fillPlaceholders('https://hc-ping.com/UUID')}`,
    );
    sheet = await desk.sh('cat recovery-sheet-prod.txt');
    await writeMarker(cluster, 'the last true write');
    const getMarker = `etcd-kloset get latest /registry/configmaps/default/marker --time now ${STORE} --key-file identity.txt`;
    await waitFor(
      'the marker in the change log',
      async () => (await tryOnWorkstation(cluster, getMarker)).stdout.includes('the last true write'),
      3000,
    );
    before = new Date().toISOString();

    await writeMarker(cluster, PLANTED);
    const snapshots = JSON.parse(await host.sh('etcd-kloset snapshots --json')) as { snapshot: string }[];
    await host.sh(`systemctl stop etcd-kloset-status.timer etcd-follow.service
      echo '# ${PLANTED}' | tee -a /etc/kubernetes/manifests/{kube-scheduler,planted}.yaml /etc/kubernetes/pki/planted.crt
      etcd-kloset backup
      etcd-kloset forget ${snapshots.map(({ snapshot }) => snapshot).join(' ')} --yes || test $? = 1`);
    const s3 = defineS3Function("$(awk '/^aws_/ { print $3 }' /etc/etcd-kloset/aws | paste -sd:)");
    const listing = await host.sh(`${s3}\ns3 -f '${BUCKET}?versions='`);
    const requests = [
      ...listing.matchAll(/<Version><Key>(prod\/[^.].*?)<\/Key>.*?<LastModified>(.*?)<.*?<VersionId>(.*?)</g),
    ]
      .filter(([, , modified]) => modified! < before)
      .flatMap(([, key, , version]) => [
        `s3 -X DELETE '${BUCKET}/${key!}?versionId=${version!}'`,
        `s3 -f -X PUT -H 'Content-Length: 0' ${BUCKET}/${key!}`,
        ...(/\/(followed|journal|keys)\//.test(key!) ? [`s3 -f -X DELETE ${BUCKET}/${key!}`] : []),
      ]);
    expect(requests).toContainEqual(expect.stringContaining('kloset.json'));
    await host.sh(`${s3}\n${requests.join('\n')}`);

    await waitFor('the alarm', () => desk.sh('grep "tampered with" slack.jsonl'));
    process.stderr.write(
      `the alarm took ${Math.round((Date.now() - Date.parse(before)) / 1000)} s; the goal is 300 s\n`,
    );
    expect(await desk.sh('cat slack.jsonl')).toContain('maintenance key');
  });

  it('is recovered onto blank hosts with the sheet, the owner key and read-only credentials', async () => {
    const cluster = getCluster();
    const { desk, hosts, controlPlanes } = cluster;
    const newHosts = NEW_HOSTS.map((name) => hosts.host(name));
    await Promise.all(controlPlanes.map((host) => host.powerOff()));
    await Promise.all(newHosts.map((host) => host.bootBlank()));
    await desk.sh(`mkdir drawer; mv identity.txt drawer; cp /share/etcd-kloset-*.tar.gz drawer; rm -rf .cache .local
      cd drawer; ${readSheetInstallCommand(sheet)}; ln -s etcd-kloset-*/ program`);
    expect(sheet).toContain(PAGE);
    const readOnly = `export ${(await addMinioUser(hosts, 'reader', READ_ONLY_POLICY)).join(' ')}\n`;
    expect((await tryOnWorkstation(cluster, inDrawer(readOnly + CHECK!))).stdout).toContain('TAMPERING');
    expect((await tryOnWorkstation(cluster, inDrawer(readOnly + SHOW_POLICY!))).code).toBe(1);

    await runAsOperator(desk, inDrawer(readOnly + VERIFY! + RECOVER));
    expect(await readMarker(cluster)).toBe('the last true write');
    for (const host of newHosts)
      expect(await host.sh(`grep -rl ${PLANTED} /etc/kubernetes /var/lib/etcd || true`)).toBe('');
  });

  it('is healthy again in a clean store with new keys', async () => {
    await saveHostCredentials('new-hosts', STORE.replace('prod', 'prod-2'), 'drawer/hosts.csv');
    expect(await runAsOperator(getCluster().desk, inDrawer(COPY! + PROTECT!))).toContain(
      'The cluster prod is backed up',
    );
  });
});
