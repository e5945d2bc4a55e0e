import { readFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  requireEtcd,
  RestoredEtcd,
  run,
  testedEtcdVersions,
  type EtcdTools,
} from '@etcd-kloset/testing';
import {
  makeTestStore,
  ScratchFolder,
  type TestStore,
  readAllBucketsAndRows,
} from '@etcd-kloset/snapshot-io/testing';
import { openSnapshot, computeExpectedHashKV, restoreToFile } from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { importFile } from '../import/import-file.ts';

const BUMP = 1_000_000;

// Only etcdutl can bump revisions, and etcd 3.4 has no etcdutl.
for (const version of testedEtcdVersions('3.5')) {
  await describeWith(requireEtcd(version), `a snapshot of etcd ${version}`, (tools: EtcdTools) => {
    let scratch: ScratchFolder;
    let test: TestStore;
    let cluster: EtcdCluster;
    const snapshots = new Map<string, OpenedSnapshot>();
    const at = (name: string): string => path.join(scratch.folder, name);

    beforeAll(async () => {
      scratch = new ScratchFolder();
      test = await makeTestStore();
      cluster = await EtcdCluster.start({ version });
      const client = await cluster.createClient();
      const take = async (name: string, endpoint = cluster.endpoints[0]!): Promise<void> => {
        const file = at(`${name}.db`);
        await run(tools.etcdctl, ['--endpoints', endpoint, 'snapshot', 'save', file]);
        const options = { store: test.cluster.store, ring: test.ring, cluster: 'prod', file };
        const { id } = await importFile(options);
        snapshots.set(name, await openSnapshot(test.cluster.store, test.ring, id));
      };

      for (let i = 0; i < 100; i++) await client.put(`/k/${i % 40}`, `value ${i}`);
      await client.txn([{ key: '/k/1', value: 'x' }, { delete: '/k/2' }, { key: '/new', value: 'y' }]);
      await take('never compacted');
      await client.put('/leased', 'value', await client.grantLease(36_000));
      const { revision } = await client.delete('/k/3');
      await client.put('/k/3', 'again');
      await client.delete('/k/4', '/k/40');
      await client.compact(revision, true);
      await take('compacted at a deletion');
      const newest = await client.delete('/k/9');
      await client.compact(newest.revision, true);
      await take('compacted at its newest revision, a deletion');
      const file = at('compacted at a deletion.db');
      const restored = await RestoredEtcd.fromFile(tools, file, [
        `--bump-revision=${BUMP}`,
        '--mark-compacted',
      ]);
      try {
        await restored.client.put('/k/1', 'after the restore');
        await take('bumped before', restored.member.address);
      } finally {
        await restored.stop();
      }
    });
    afterAll(async () => {
      await cluster.stop();
      await test.remove();
      scratch.remove();
    });

    /**
     * Restores a file with etcdutl, and returns the database's content and the answers of an etcd started on
     * it.
     */
    async function restoreWithEtcdutl(file: string, flags: readonly string[]) {
      let database: ReturnType<typeof readAllBucketsAndRows> = [];
      const restored = await RestoredEtcd.restoreAndStart(tools, async ({ name, dataDir }) => {
        // Use fixed member names and URLs, because they are stored in the database.
        const url = 'http://localhost:2380';
        const where = [
          `--name=${name}`,
          `--initial-cluster=${name}=${url}`,
          `--initial-advertise-peer-urls=${url}`,
        ];
        await run(tools.etcdutl!, ['snapshot', 'restore', file, `--data-dir=${dataDir}`, ...where, ...flags]);
        database = readAllBucketsAndRows(readFileSync(path.join(dataDir, 'member/snap/db')));
      });
      try {
        const { hash, revision, compactRevision } = await restored.client.hashKV();
        const watching = run(tools.etcdctl, [
          ...['--endpoints', restored.member.address],
          ...['watch', '/k/1', '--rev=5'],
        ]);
        const watched = await watching.then(
          ({ stdout }) => stdout,
          (error: unknown) => /required revision has been compacted|$/.exec(String(error))![0],
        );
        return {
          database,
          answer: { hash, revision: Number(revision), compactRevision: Math.max(0, Number(compactRevision)) },
          watched,
        };
      } finally {
        await restored.stop();
      }
    }

    const NAMES = [
      'compacted at its newest revision, a deletion',
      'never compacted',
      'bumped before',
      'compacted at a deletion',
    ];

    // Each snapshot is tested either with or without a bump. test:compat tests all of them both ways.
    const { isCompat } = globalThis as { isCompat?: boolean };
    const namesForTest = (turn: number): string[] =>
      NAMES.filter((_, i) => isCompat === true || i % 2 === turn);

    it.each(namesForTest(0))(
      'is bumped exactly as by etcdutl, and etcd reports the predicted hash: %s',
      async (name) => {
        const snapshot = snapshots.get(name)!;
        const plain = await restoreToFile(snapshot, at(`${name}-plain.db`));
        const bumped = await restoreToFile(snapshot, at(`${name}-bumped.db`), { bumpRevision: BUMP });
        expect(plain).toMatchObject({ bumpRevision: 0, revision: snapshot.summary.revision });

        const ours = await restoreWithEtcdutl(bumped.file, []);
        const etcds = await restoreWithEtcdutl(plain.file, [`--bump-revision=${BUMP}`, '--mark-compacted']);
        expect(ours).toEqual(etcds);
        expect(ours.answer).toEqual(await computeExpectedHashKV(snapshot, BUMP));
        expect(ours.answer.revision).toBe(bumped.revision);
        expect(ours.watched).toBe('required revision has been compacted');

        const { stdout } = await run(tools.etcdutl!, ['snapshot', 'status', bumped.file, '-w', 'json']);
        expect((JSON.parse(stdout) as { hash: number }).hash).toBe(bumped.statusHash);
      },
    );

    it.each(namesForTest(1))(
      'has the predicted hash when it is restored without a bump: %s',
      async (name) => {
        const snapshot = snapshots.get(name)!;
        const { file } = await restoreToFile(snapshot, at(`${name}-as-it-was.db`));
        const restored = await RestoredEtcd.fromFile(tools, file);
        try {
          const { hash, revision, compactRevision } = await restored.client.hashKV();
          expect({
            hash,
            revision: Number(revision),
            compactRevision: Math.max(0, Number(compactRevision)),
          }).toEqual(await computeExpectedHashKV(snapshot, 0));
        } finally {
          await restored.stop();
        }
      },
    );
  });
}
