/* Follows the manual's task pages with one cluster, so that their transcripts agree. Each test continues the one before. */
import { globSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import {
  describeWith,
  type EtcdClient,
  EtcdCluster,
  requireEtcd,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runCommand, runJson, startCommand } from './support/command.ts';
import { createStoreDamager } from './support/damage.ts';
import { eventually } from './support/eventually.ts';
import { expectTranscript, listOutdatedLines } from './support/transcript.ts';

const folder = temporaryFolder();
const STORE = path.join(folder, 'srv/backups');
const SHOP = {
  '/registry/configmaps/shop/web': { kind: 'ConfigMap', data: { currency: 'EUR' } },
  '/registry/secrets/shop/database': { kind: 'Secret', data: { password: 'c2VjcmV0' } },
  '/registry/deployments/shop/web': { apiVersion: 'apps/v1', kind: 'Deployment', spec: { replicas: 5 } },
  '/registry/namespaces/shop': { kind: 'Namespace' },
};

describe('the comparison of a transcript', () => {
  const BLOCK =
    'snapshot 20261226t084612711z-0da55a0d\n…\nadded  998 B, 1 new chunk in 1.9 s\nproof verified';

  it('ignores ids, sizes, durations and further lines', () => {
    const output =
      'waiting\nsnapshot 20270101t000000000z-abcdefab\nadded 1.0 kB, 1,200 new chunks in 1m 02s\nproof verified';
    expect(listOutdatedLines(BLOCK, output)).toEqual([]);
  });

  it('finds a changed word, also in a shortened line', () => {
    expect(listOutdatedLines(BLOCK, BLOCK.replace('verified', 'unverified'))).toEqual(['proof verified']);
    expect(listOutdatedLines('added …\nremoved …', BLOCK)).toEqual(['removed …']);
  });
});

await describeWith(requireEtcd(), 'the manual shows the output of the commands that', (tools) => {
  let etcd: EtcdCluster;
  let client: EtcdClient;
  let environment: NodeJS.ProcessEnv;

  /** Runs a command line whose paths under /srv lie in the test's folder. @returns its transcript */
  async function runLine(line: string, exitCode = 0): Promise<string> {
    const words = line.split(' ').map((word) => (word.startsWith('/srv/') ? folder + word : word));
    const { code, stdout, stderr } = await runCommand(words, environment, folder);
    const transcript = `$ etcd-kloset ${line}\n${code === 0 ? stderr + stdout : stdout + stderr}`;
    if (code !== exitCode) throw new Error(`The exit code is ${String(code)}:\n${transcript}`);
    return transcript;
  }

  async function expectOnPage(page: string, name: string, line: string, exitCode = 0): Promise<void> {
    expectTranscript(`docs/${page}.md`, name, await runLine(line, exitCode), {
      [`${folder}/srv`]: '/srv',
      [folder]: '/home/ann',
      [`ann@${hostname()}`]: 'ann@desk',
      [new URL(etcd.endpoints[0]!).host]: '10.0.0.1:2379',
    });
  }

  function putObject(key: string, fields: object): Promise<bigint> {
    const [name, namespace] = key.split('/').slice(3).reverse();
    return client.put(key, JSON.stringify({ apiVersion: 'v1', metadata: { name, namespace }, ...fields }));
  }

  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    client = await etcd.createClient();
    mkdirSync(path.dirname(STORE));
    environment = {
      USER: 'ann',
      PATH: `${path.dirname(tools.etcd)}:${path.dirname(tools.etcdutl!)}:/usr/bin:/bin`,
      XDG_CACHE_HOME: path.join(folder, 'cache'),
      ETCDCTL_ENDPOINTS: etcd.endpoints[0],
      ETCD_KLOSET_STORE: STORE,
      ETCD_KLOSET_CLUSTER: 'prod',
      ETCD_KLOSET_KEY_FILE: path.join(folder, 'identity.txt'),
    };
    for (const name of ['default', 'kube-system'])
      await putObject(`/registry/namespaces/${name}`, { kind: 'Namespace' });
    for (let index = 0; index < 40; index++) await client.put(`/app/orders/${index}`, `order ${index}`);
    await client.put('/app/config', 'mode=live');
    for (const [key, fields] of Object.entries(SHOP)) await putObject(key, fields);
    await expectOnPage('stores/local', 'init', 'init /srv/backups --generate-identity identity.txt');
    await runLine('backup');
  });
  afterAll(() => etcd.stop());

  it('check an installation', () => expectOnPage('install', 'version', '--version'));

  it('back up and inspect', async () => {
    const revision = await putObject('/registry/configmaps/shop/web', {
      kind: 'ConfigMap',
      data: { currency: 'USD' },
    });
    await expectOnPage('backup', 'backup', 'backup');
    await expectOnPage('restore', 'snapshots', 'snapshots');
    await expectOnPage('inspect', 'ls', 'ls latest');
    await expectOnPage('inspect', 'diff', `diff latest@${revision - 1n} latest`, 1);
    await expectOnPage('inspect', 'log', 'log configmap/web -n shop');
  });

  it('restore a snapshot', async () => {
    await expectOnPage('restore', 'file', 'restore latest --output snapshot.db');
    await expectOnPage(
      'restore',
      'data-dir',
      'restore latest --data-dir etcd-restored --name node-1 --initial-cluster node-1=https://10.0.0.1:2380',
    );
    await expectOnPage('drills', 'drill', 'drill --cluster prod');
    await expectOnPage('backup', 'status', 'status --max-age 2h');
  });

  it('copy, check and repair a store', async () => {
    await runLine('init /srv/offsite --copy-keys-from /srv/backups');
    await expectOnPage('stores/copies', 'copy', 'copy --from /srv/backups --to /srv/offsite');
    // The largest chunk has the rows that both snapshots share.
    const readSize = (name: string): number => statSync(path.join(STORE, name)).size;
    const [chunk] = globSync('clusters/*/chunks/*', { cwd: STORE }).sort((a, b) => readSize(b) - readSize(a));
    await createStoreDamager(STORE).change(chunk!, (bytes) => bytes.fill(0, bytes.length - 8));
    await expectOnPage('check', 'damage', 'check', 1);
    await expectOnPage('check', 'repair', 'repair --from /srv/offsite --yes');
    await expectOnPage('check', 'intact', 'check');
    rmSync(path.join(folder, 'srv/offsite', chunk!));
    await expectOnPage('check', 'loss', 'repair --store /srv/offsite --yes', 5);
  });

  it('restore a key', async () => {
    await client.delete('/app/config');
    await expectOnPage('restore-objects', 'write-back', 'write-back latest /app/config --yes');
  });

  it('set a policy', async () => {
    await expectOnPage('retention', 'preview', 'forget --keep-last 1 --dry-run');
    await runLine('policy set --keep-last 5 --keep-change-log 30d --yes');
    await expectOnPage('policy', 'show', 'policy show');
    await expectOnPage('policy', 'overrule', 'forget --cluster prod --keep-last 1 --prune --yes');
    await runLine('forget --undo --cluster prod');
    await expectOnPage('policy', 'set', 'policy set --keep-last 1 --yes');
    await expectOnPage('retention', 'prune', 'forget --prune');
  });

  it('reverse a violation of the policy, and report to an auditor', async () => {
    await runLine('policy set --max-age 2h --yes');
    await runLine('keys maintenance --output maintenance.key');
    const snapshots = await runJson<{ snapshot: string }[]>(['snapshots'], environment);
    await runLine(
      `forget ${snapshots.map(({ snapshot }) => snapshot).sort()[0]!} --key-file maintenance.key --yes`,
      1,
    );
    await expectOnPage('policy', 'reverse', 'policy reverse --yes');
    await runLine('policy show');
    await expectOnPage('audit', 'report', 'audit');
  });

  it('find and restore a deleted namespace', async () => {
    const revision = await client.put('/app/orders/40', 'order 40');
    for (const key of Object.keys(SHOP)) await client.delete(key);
    const lastRevision = Number((await client.status()).revision);
    const follower = startCommand(['follow', '--interval', '1s'], environment);
    try {
      await eventually('the follower stores the deletion', 90_000, async () => {
        const ranges = await runJson<{ to: number }[]>(['restore-points'], environment);
        return ranges.some(({ to }) => to === lastRevision) ? undefined : JSON.stringify(ranges);
      });
    } finally {
      follower.process.kill();
      await follower.result;
    }
    await expectOnPage('revert', 'status', 'status --max-age 2h', 1);
    await expectOnPage('revert', 'bursts', 'revert');
    await expectOnPage(
      'restore-objects',
      'export',
      `export latest -n shop --revision ${revision} --output shop`,
    );
    await expectOnPage('point-in-time-recovery', 'ranges', 'restore-points');
    await expectOnPage('point-in-time-recovery', 'prefix', 'restore-points /registry/deployments/shop/');
    await expectOnPage(
      'point-in-time-recovery',
      'restore',
      `restore latest --revision ${revision} --output before.db`,
    );
  });

  it('import a file', async () => {
    await etcd.etcdctl(['snapshot', 'save', path.join(folder, 'etcd-20250601-020000.db')]);
    await expectOnPage('import', 'import', 'import etcd-20250601-020000.db --time-zone UTC --cluster legacy');
  });

  it('rotate the keys', async () => {
    await expectOnPage(
      'keys',
      'rotate',
      'keys rotate --store /srv/backups --key-file identity.txt --overlap 7d',
    );
  });
});
