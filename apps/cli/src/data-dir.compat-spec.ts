import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeWith, EtcdCluster, type EtcdTools, requireEtcd } from '@etcd-kloset/testing';
import { buildProgram, type Program } from './testing/program.ts';

await describeWith(
  Promise.all([requireEtcd('3.4'), requireEtcd('3.5'), requireEtcd('3.6'), requireEtcd('3.7')]),
  'restore --data-dir with tools of other releases',
  ([etcd34, etcd35, etcd36]: [EtcdTools, EtcdTools, EtcdTools, EtcdTools]) => {
    let program: Program;
    let folder: string;
    let owner: string[];
    const at = (name: string): string => path.join(folder, name);

    beforeAll(async () => {
      folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-releases-'));
      program = await buildProgram();
      await program.runAndParseJson(['init', at('store'), '--generate-identity', at('me.key')]);
      owner = ['--store', at('store'), '--key-file', at('me.key')];
      for (const version of ['3.6', '3.7'] as const) {
        const cluster = await EtcdCluster.start({ version });
        try {
          await cluster.etcdctl(['put', '/registry/pods/default/web', 'x']);
          await program.runAndParseJson([
            'backup',
            ...owner,
            '--cluster',
            version,
            '--endpoints',
            cluster.endpoints[0]!,
          ]);
        } finally {
          await cluster.stop();
        }
      }
    });

    afterAll(() => {
      program.removeTemporaryBuild();
      rmSync(folder, { recursive: true, force: true });
    });

    const restore = (dataDir: string, tool: string, ...more: string[]): string[] => [
      ...['restore', 'latest', ...owner, '--cluster', '3.6', '--data-dir', at(dataDir), '--etcdutl', tool],
      ...more,
    ];

    it('warns before writing if the snapshot is newer than the tool, and names the matching version', async () => {
      const ended = await program.run(restore('older', etcd35.etcdutl!));
      expect(ended.code).toBe(0);
      expect(ended.stderr).toMatch(
        /from etcd 3\.6, newer than this etcdutl \(3\.5\.\d+\)[\s\S]*use etcdutl 3\.6/,
      );
      expect(ended.stderr.indexOf('newer than')).toBeLessThan(
        ended.stderr.indexOf('is creating the data directory'),
      );
      const fitting = await program.run(restore('fitting', etcd36.etcdutl!));
      expect(fitting.code).toBe(0);
      expect(fitting.stderr).not.toMatch(/newer|warning/);
    });

    it('refuses, before writing, a tool whose etcd could not start on the result', async () => {
      const words = restore('unborn', etcd36.etcdutl!).map((word) => (word === '3.6' ? '3.7' : word));
      const ended = await program.run(words);
      expect(ended.code).toBe(1);
      expect(ended.stderr).toMatch(
        /from etcd 3\.7, but etcdutl 3\.6\.\d+ .* does not start on the data of a newer release/,
      );
      expect(readdirSync(folder)).not.toContain('unborn');
    });

    it('restores with etcdctl 3.4, which cannot bump the revision itself', async () => {
      await expect(program.runAndParseJson(restore('done', etcd34.etcdctl))).resolves.toMatchObject({
        etcdutl: { program: 'etcdctl', version: etcd34.version },
        bumpRevision: 1_000_000_000,
      });
      expect(readdirSync(at('done'))).toEqual(['member']);
    });

    it('rejects an etcdctl that can no longer restore', async () => {
      const ended = await program.run(restore('refused', etcd36.etcdctl));
      expect(ended).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('can no longer restore') as string,
      });
    });
  },
);
