import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { backupCluster } from '@etcd-kloset/backup';
import { describeWith, EtcdCluster, requireEtcd, ROOT } from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from './support/test-store.ts';

await describeWith(requireEtcd(), 'a TLS cluster in which one member serves without TLS', () => {
  let at: TestStore;
  let cluster: EtcdCluster;
  let plain: string;

  beforeAll(async () => {
    at = await makeTestStore();
    cluster = await EtcdCluster.start({ members: 2, tls: 'server', auth: true });
    await (await cluster.createClient()).put('/app/name', 'value');
    const [, second] = cluster.members;
    plain = `http://${second!.address}`;
    await second!.stop();
    await second!.start({
      extraFlags: [`--advertise-client-urls=${plain}`, `--listen-client-urls=${plain}`],
    });
  });
  afterAll(async () => {
    await cluster.stop();
    await at.remove();
  });

  function backup(endpoints: readonly string[], warnings: string[]): Promise<SnapshotSummary> {
    return backupCluster({
      store: at.store,
      ring: at.owner,
      cluster: 'mixed',
      connection: {
        endpoints,
        tls: { caFile: cluster.certificates!.ca },
        auth: { user: ROOT.name, password: ROOT.password },
        dialTimeoutMs: 60_000,
        commandTimeoutMs: 60_000,
      },
      warn: (sentence) => warnings.push(sentence),
    });
  }

  it('gets a verified backup if that member is listed in the endpoints', async () => {
    const warnings: string[] = [];
    const summary = await backup([cluster.endpoints[0]!, plain], warnings);
    expect([summary.proof, warnings]).toEqual(['proven', []]);
  });

  it('is otherwise backed up from another member, and the snapshot names the skipped member', async () => {
    const warnings: string[] = [];
    const summary = await backup([cluster.endpoints[0]!], warnings);
    const why = `${plain} answers without TLS, and is not used because the given endpoints use TLS.`;
    expect(summary).toMatchObject({
      proof: 'unproven',
      proofReason: `1 of 2 voters confirmed it, 2 are needed (member-2: ${why})`,
      etcd: { member: 'member-1' },
    });
    expect(warnings).toContain(
      `member member-2 is skipped: ${why} ` +
        'Let this member serve its clients with TLS, and advertise that as https:// (--advertise-client-urls). ' +
        'Or add this URL to the endpoints, if an unencrypted transfer of the backup is acceptable.',
    );
  });
});
