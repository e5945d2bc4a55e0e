import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeWith, EtcdCluster, type EtcdTools, requireEtcd, run } from '@etcd-kloset/testing';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { buildProgram, runProcess, type Program } from './testing/program.ts';

interface Restored {
  readonly file: string;
  readonly statusHash: number;
  readonly revision: number;
  readonly restoredRevision: number;
  readonly bumpRevision: number;
  readonly next: readonly [how: string, ...commands: string[]];
}

const DELETED = '/registry/pods/default/db';

interface JsonOutput {
  readonly command: string;
}

await describeWith(requireEtcd(), 'restore --output', (tools: EtcdTools) => {
  let program: Program;
  let folder: string;
  let first: SnapshotDocument;
  let last: SnapshotDocument;
  const at = (name: string): string => path.join(folder, name);

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-file-'));
    program = await buildProgram();
    await program.runAndParseJson(['init', at('store'), '--generate-identity', at('me.key')]);
    const cluster = await EtcdCluster.start({ members: 3 });
    try {
      const { endpoints } = cluster;
      const backup = async (): Promise<SnapshotDocument> =>
        program.runAndParseJson<SnapshotDocument>([
          ...['backup', '--store', at('store'), '--key-file', at('me.key')],
          ...['--cluster', 'prod', '--endpoints', endpoints.join(',')],
        ]);
      await cluster.etcdctl(['put', '/registry/pods/default/web', 'first']);
      await cluster.etcdctl(['put', DELETED, 'x']);
      first = await backup();
      for (const value of ['a', 'b', 'x']) {
        await cluster.etcdctl(['put', '/registry/pods/default/web', value]);
      }
      await cluster.etcdctl(['del', DELETED]);
      await cluster.etcdctl(['compact', String(first.revision + 3)]);
      last = await backup();
    } finally {
      await cluster.stop();
    }
  });
  afterAll(() => {
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  const restore = (file: string, ...more: string[]): string[] => [
    ...['restore', 'latest', '--store', at('store'), '--key-file', at('me.key')],
    ...['--output', at(file), ...more],
  ];

  it('prints a working etcdutl command for each member, with the same token and bump', async () => {
    const { next, bumpRevision } = await program.runAndParseJson<Restored>(restore('plain.db'));
    const [how, ...commands] = next;
    expect(bumpRevision).toBe(0);
    expect(how).toMatch(/from this same file, with the same token and the same bump/);
    expect(commands).toHaveLength(3);
    const tokens = commands.map((command) => /--initial-cluster-token=(\S+)/.exec(command)![1]!);
    expect(new Set(tokens).size).toBe(1);
    expect(tokens[0]).toMatch(/^\d{8}t\d{9}z-[0-9a-f]{8}-[0-9a-f]{8}$/);
    const env = { PATH: `${path.dirname(tools.etcdutl!)}:/usr/bin:/bin` };
    for (const [i, command] of commands.entries()) {
      expect(command).toMatch(/ --bump-revision=1000000000 --mark-compacted$/);
      const here = command.replace('/var/lib/etcd-restored', at(`member-${i}`));
      expect(await runProcess('/bin/sh', ['-c', here], { env })).toMatchObject({ code: 0 });
      expect(readdirSync(at(`member-${i}`))).toEqual(['member']);
    }
    const again = await program.runAndParseJson<Restored>(restore('again.db'));
    expect(again.next[1]).not.toContain(tokens[0]!);
  });

  it('bumps the revision in the file on request, and then not again in the command', async () => {
    const bumped = await program.runAndParseJson<Restored>(restore('bumped.db', '--bump-revision', '5000'));
    expect(bumped).toMatchObject({ bumpRevision: 5000, restoredRevision: bumped.revision + 5000 });
    expect(bumped.next[0]).toMatch(/already includes the bump by 5,000/);
    expect(bumped.next[1]).not.toContain('--bump-revision');
    const { stdout } = await run(tools.etcdutl!, ['snapshot', 'status', at('bumped.db'), '-w', 'json']);
    expect(JSON.parse(stdout)).toMatchObject({ hash: bumped.statusHash, revision: bumped.restoredRevision });

    const marked = await program.runAndParseJson<Restored>(restore('marked.db', '--mark-compacted'));
    expect(marked.bumpRevision).toBe(1_000_000_000);
    const without = await program.run(restore('without.db', '--bump-revision', '0'));
    expect(without).toMatchObject({ code: 0, stdout: expect.not.stringContaining('bump') as string });
    const both = await program.run(restore('none.db', '--bump-revision', '0', '--mark-compacted'));
    expect(both).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('requires both together') as string,
    });
  });

  it('restores the keys at an earlier revision', async () => {
    const { revision } = last;
    const words = ['--revision', String(revision - 1)];
    const earlier = await program.run(restore('earlier.db', ...words, '--json'));
    const restored = JSON.parse(earlier.stdout) as Restored;
    expect(restored).toMatchObject({ revision: revision - 1, restoredRevision: revision - 1, leasesMade: 0 });
    expect(earlier.stderr).toMatch(/users, roles and alarms are those of the earlier snapshot/);
    const { stdout } = await run(tools.etcdutl!, ['snapshot', 'status', at('earlier.db'), '-w', 'json']);
    expect(JSON.parse(stdout)).toMatchObject({ hash: restored.statusHash, revision: revision - 1 });

    const ahead = await program.run(restore('ahead.db', '--revision', String(revision + 1)));
    expect(ahead.code).toBe(1);
    expect(ahead.stderr).toMatch(
      /holds (?:the )?revisions (?:from )?\d+ to \d+\. `etcd-kloset restore-points --revision/,
    );
    const onlyFiles = [...restore('x').slice(0, -2), '--attachments', at('files'), ...words];
    expect(await program.run(onlyFiles)).toMatchObject({ code: 0 });
    expect(readdirSync(folder)).not.toContain('ahead.db');
  });

  it('`restore-points` lists the restore points with working commands', async () => {
    const restorePointsCommand = ['restore-points', '--store', at('store'), '--key-file', at('me.key')];
    const all = await program.runAndParseJson(restorePointsCommand);
    expect(all).toMatchObject([
      { from: 1, to: first.revision, beginsAfter: null, ends: first.time },
      { from: first.revision + 3, to: last.revision, beginsAfter: first.time, ends: last.time },
    ]);
    expect((await program.run(restorePointsCommand)).stdout).toMatch(/^CLUSTER .*\nprod .*\nprod /);

    // The first snapshot's time is just after its last revision.
    const [found] = await program.runAndParseJson<JsonOutput[]>([
      ...restorePointsCommand,
      '--at',
      first.time,
    ]);
    expect(found).toMatchObject({
      before: { snapshot: first.snapshot, revision: first.revision },
      after: { snapshot: last.snapshot, from: first.revision + 3, to: last.revision },
    });
    const since = await program.run([...restorePointsCommand, '--at', last.time]);
    expect(since.stdout).toMatch(/snapshot after +none.*`etcd-kloset backup` now/);

    // The suggested command finds the deletion.
    const { stdout } = await program.run([...restorePointsCommand, '--at', first.time]);
    const advised = /etcd-kloset (get .* --all-versions)/.exec(stdout)![1]!.replace('KEY', DELETED);
    const versions = await program.runAndParseJson<object[]>([
      ...advised.split(' '),
      ...restorePointsCommand.slice(1),
    ]);
    expect(versions.at(-1)).toMatchObject({ revision: last.revision, deleted: true });

    const wanted = String(last.revision - 1);
    const [holder] = await program.runAndParseJson<JsonOutput[]>([
      ...restorePointsCommand,
      '--revision',
      wanted,
    ]);
    const words = holder!.command.replace('snapshot.db', at('told.db')).split(' ').slice(1);
    expect(await program.runAndParseJson(words)).toMatchObject({
      snapshot: last.snapshot,
      revision: last.revision - 1,
    });
    const lost = await program.run([...restorePointsCommand, '--revision', String(first.revision + 1)]);
    expect(lost).toMatchObject({ code: 1, stdout: '' });
    expect(lost.stderr).toContain(
      `${first.revision} (snapshot ${first.snapshot} of prod) and ${first.revision + 3}`,
    );
  });

  it('ignores the bump variables in the file, and applies them to the suggested command', async () => {
    const env = { ...process.env, ETCD_KLOSET_BUMP_REVISION: '77', ETCD_KLOSET_MARK_COMPACTED: 'true' };
    const ended = await program.run(restore('variable.db', '--json'), { env });
    const restored = JSON.parse(ended.stdout) as Restored;
    expect(restored).toMatchObject({ bumpRevision: 0, restoredRevision: restored.revision });
    expect(restored.next[1]).toContain('--bump-revision=77 --mark-compacted');
  });
});
