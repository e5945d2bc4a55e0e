import { existsSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type ClusterAudit } from '@etcd-kloset/audit';
import { describeWith, EtcdCluster, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { buildProgram, type Program } from './testing/program.ts';

const folder = temporaryFolder();
const at = (name: string): string => path.join(folder, name);

await describeWith(requireEtcd(), 'the audit trail', () => {
  let program: Program;
  const owner = ['--store', at('store'), '--key-file', at('owner.key'), '--cluster', 'prod'];

  beforeAll(async () => {
    const [built, etcd] = await Promise.all([buildProgram(), EtcdCluster.start()]);
    program = built;
    try {
      await etcd.etcdctl(['put', 'confidential-name', '1']);
      await program.runAndParseJson(['init', at('store'), '--generate-identity', at('owner.key')]);
      await program.runAndParseJson(['backup', ...owner, '--endpoints', etcd.endpoints[0]!]);
    } finally {
      await etcd.stop();
    }
  });
  afterAll(() => program.removeTemporaryBuild());

  it('shows a writer key the reads, restores and new keys, but no name of an etcd key', async () => {
    await program.runAndParseJson(['get', 'latest', 'confidential-name', ...owner]);
    await program.runAndParseJson(['restore', 'latest', ...owner, '--output', at('first.db')]);
    await program.runAndParseJson(['keys', 'writer', ...owner, '--output', at('writer.key')]);
    const audit = ['audit', '--store', at('store'), '--key-file', at('writer.key')];
    const { clusters } = await program.runAndParseJson<{ clusters: ClusterAudit[] }>(audit);
    expect(clusters[0]!.access.map(({ key, action, detail }) => [key, action, detail])).toEqual([
      ['owner', 'read', 'get'],
      ['owner', 'restore', 'snapshot file'],
      ['owner', 'keys', 'issued a writer key'],
    ]);
    expect((await program.run(audit)).stdout).toMatch(/problems +unknown\n/);
    expect((await program.run([...audit, '--csv'])).stdout).toMatch(/^cluster,type,.*\nprod,rpo,/);
  });

  it('shows a policy that was stored despite the warning that its interval misses its RPO', async () => {
    const limits = ['--backup-interval', '5h', '--max-age', '2h'];
    const { stderr } = await program.run(['policy', 'set', ...owner, ...limits, '--yes']);
    expect(stderr).toContain('will miss the RPO');
    expect((await program.run(['audit', ...owner])).stdout).toContain('recorded the first policy');
  });

  it('begins with one table if the store has several clusters', async () => {
    const store = owner.slice(0, -2);
    await program.runAndParseJson(['import', at('first.db'), ...store, '--cluster', 'test']);
    expect((await program.run(['audit', ...store])).stdout).toMatch(
      /^CLUSTER +RPO MET .*\nprod +[\d.]+%[, ].*\ntest +unknown .*\n\nprod, from /,
    );
  });

  it('does not prevent a restore if it cannot be written', async () => {
    rmSync(at('store/journal'), { recursive: true });
    writeFileSync(at('store/journal'), '');
    const { code, stderr } = await program.run(['restore', 'latest', ...owner, '--output', at('second.db')]);
    expect(stderr).toContain('not recorded in the audit trail');
    expect([code, existsSync(at('second.db'))]).toEqual([0, true]);
  });
});
