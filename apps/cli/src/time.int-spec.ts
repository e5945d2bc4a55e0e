import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { buildProgram, type Program } from './testing/program.ts';

const WEB = '/registry/configmaps/default/web';
const MINUTE = 60_000;

await describeWith(requireEtcd(), '--time', () => {
  let program: Program;
  let folder: string;
  let cluster: EtcdCluster;
  let first: SnapshotDocument;
  const began = Date.now() - 10 * MINUTE;
  const after = (seconds: number): string => new Date(began + seconds * 1000).toISOString();
  const owner = (): string[] => [
    ...['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'me.key')],
  ];
  const backup = (): Promise<SnapshotDocument> =>
    program.runAndParseJson<SnapshotDocument>([
      ...['backup', ...owner(), '--cluster', 'prod', '--endpoints', cluster.endpoints.join(',')],
    ]);
  const put = (key: string, value: string) => cluster.etcdctl(['put', key, value]);
  const renew = (seconds: number) => {
    const metadata = { name: 'kube-scheduler', namespace: 'kube-system' };
    const lease = {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata,
      spec: { renewTime: after(seconds) },
    };
    return put('/registry/leases/kube-system/kube-scheduler', JSON.stringify(lease));
  };
  const valueAt = async (reference: string, time: string): Promise<string> => {
    const { stdout, stderr, code } = await program.run(['get', reference, WEB, ...owner(), '--time', time]);
    return code === 0 ? stdout : stderr;
  };

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-time-'));
    program = await buildProgram();
    cluster = await EtcdCluster.start();
    await program.runAndParseJson([
      'init',
      path.join(folder, 'store'),
      '--generate-identity',
      path.join(folder, 'me.key'),
    ]);
    for (const [at, value] of ['one', 'two', 'three'].entries()) {
      await renew(at * 10);
      await put(WEB, value);
      await renew(at * 10 + 2);
    }
    first = await backup();
  });
  afterAll(async () => {
    await cluster.stop();
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  it('selects the last revision certainly written by then, according to Kubernetes lease renewals', async () => {
    // A write between two renewals may have happened after the given time.
    expect(await valueAt('latest', after(11))).toBe('one');
    expect(await valueAt(first.snapshot, after(12))).toBe('two');
    expect(await valueAt('latest', `${Math.floor((began + 15_000) / 1000)}`)).toBe('two');
    expect(await valueAt('latest', '5m ago')).toBe('three');
    expect(await valueAt('latest', after(9))).toBe('one');
    const output = path.join(folder, 'then.db');
    const reported = await program.run([
      'restore',
      'latest',
      ...owner(),
      '--time',
      after(14),
      '--output',
      output,
    ]);
    expect(reported.code).toBe(0);
    expect(reported.stderr).toMatch(
      /Z the cluster was at revision 7, written .*; the next write was stored by /,
    );
  });

  it('uses the first snapshot after the time, or names the previous one if none covers it', async () => {
    await cluster.etcdctl(['del', WEB]);
    await renew((Date.now() - began) / 1000);
    await cluster.etcdctl(['compact', String(first.revision + 2)]);
    await backup();
    expect(await valueAt('latest', after(12))).toBe('two');
    const between = new Date(Date.parse(first.time) + 1).toISOString();
    expect(await valueAt('latest', between)).toContain(
      `The last snapshot before that time is ${first.snapshot}`,
    );
  });

  it('is refused with advice if the revision cannot be determined', async () => {
    expect(await valueAt('latest', after(-30))).toMatch(
      new RegExp(`etcd had compacted everything before.*\\n.*The oldest snapshot is ${first.snapshot}`),
    );
    expect(await valueAt(first.snapshot, '0s ago')).toMatch(
      /was taken before that time.*\n.*name it instead/,
    );
    expect(await valueAt('latest', new Date().toISOString())).toMatch(
      /no snapshot or change was stored since.*\n.*backup/,
    );
    const both = await program.run([
      ...['get', 'latest', WEB, ...owner(), '--time', after(12), '--revision', '3'],
    ]);
    expect(both).toMatchObject({ code: 2, stderr: expect.stringContaining('exclude each other') as string });
  });
});
