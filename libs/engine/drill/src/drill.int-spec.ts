import { readFileSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  chunkName,
  clusterByName,
  createCredentialRing,
  issueWriterCredential,
  newTimestampedId,
  openStore,
  planRepair,
  putReport,
  readMarker,
  readSnapshot,
  readTable,
  repair,
  encryptRecord,
  snapshotRecordName,
  type SnapshotSummary,
  tableName,
} from '@etcd-kloset/kloset';
import { readMainRevision, readSubRevision } from '@etcd-kloset/mvcc';
import { StorageError } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  type EtcdTools,
  requireEtcd,
  ROOT,
  testedEtcdVersions,
} from '@etcd-kloset/testing';
import { backupCluster, importFile } from '@etcd-kloset/backup';
import {
  buildBboltFile,
  bindStorageMethods,
  makeTestStore,
  type Row,
  encodeRow,
  ScratchFolder,
  type TestStore,
  readAllBucketsAndRows,
} from '@etcd-kloset/snapshot-io/testing';
import { drillSnapshot, type DrillOptions } from './drill.ts';
import { findDrillTools } from './find-etcd-programs.ts';
import { listDrillReports } from './drill-report.ts';
import { decryptProbeOutput } from './encrypt-probe-output.ts';

for (const version of testedEtcdVersions()) {
  await describeWith(requireEtcd(version), `a drill of etcd ${version}`, (tools: EtcdTools) => {
    let scratch: ScratchFolder;
    let test: TestStore;
    let temporaryFolder: string;
    let verifiedSnapshot: SnapshotSummary;
    let database: string;

    beforeAll(async () => {
      scratch = new ScratchFolder();
      temporaryFolder = await mkdtemp(path.join(tmpdir(), 'drills-'));
      test = await makeTestStore();
      const cluster = await EtcdCluster.start({ version, auth: true });
      try {
        const client = await cluster.createClient();
        for (let i = 0; i < 30; i++) await client.put(`/k/${i % 20}`, `value ${i}`);
        await client.delete('/k/7');
        await client.put('/leased', 'soon gone', await client.grantLease(1));
        database = path.join(scratch.folder, 'saved.db');
        await cluster.etcdctl(['snapshot', 'save', database]);
        verifiedSnapshot = await backupCluster({
          store: test.cluster.store,
          ring: test.ring,
          cluster: 'prod',
          connection: { endpoints: cluster.endpoints, auth: { user: ROOT.name, password: ROOT.password } },
        });
      } finally {
        await cluster.stop();
      }
    });
    afterAll(async () => {
      await test.remove();
      await rm(temporaryFolder, { recursive: true });
      scratch.remove();
    });

    const runDrill = async (id: string, more: Partial<DrillOptions> = {}, cluster = test.cluster) =>
      drillSnapshot(cluster, id, {
        tools: await findDrillTools({ etcd: tools.etcd, etcdutl: tools.etcdutl ?? tools.etcdctl }),
        temporaryFolder,
        ...more,
      });

    it('restores a cluster with authentication disabled, and stores the result', async () => {
      expect(verifiedSnapshot.proof).toBe('proven');
      const looked = path.join(scratch.folder, 'looked');
      const command = `[ "$DRILL_CLUSTER" = prod ] && ${tools.etcdctl} get --print-value-only /k/8 > ${looked}`;
      const result = await runDrill(verifiedSnapshot.id, { probe: { command } });
      expect(result).toMatchObject({
        passed: true,
        failure: undefined,
        confirmedBy: 'members',
        keys: 20,
        revision: verifiedSnapshot.revision,
        warnings: [],
      });
      expect(Object.keys(result.stages)).toEqual(['restore', 'data-dir', 'start', 'compare', 'probe']);
      expect(readFileSync(looked, 'utf8')).toBe('value 28\n');
      expect(await readMarker(test.cluster, 'report', result.report!)).toMatchObject({
        type: 'drill',
        snapshot: verifiedSnapshot.id,
        passed: true,
        keys: 20,
      });
      expect(await readdir(temporaryFolder)).toEqual([]);
    });

    it.each([
      ['an ordinary', () => temporaryFolder],
      ['a long', () => path.join(scratch.folder, `one, two ${'x'.repeat(100)}`)],
    ])('has no TCP port, and only sockets in its private folder below %s path', async (_, getParent) => {
      await mkdir(getParent(), { recursive: true });
      const looked = path.join(scratch.folder, 'sockets');
      const command = `exec > ${looked}
        stat -L -c %a "$(dirname "\${DRILL_ENDPOINT#unix://}")"
        for process in /proc/[0-9]*; do
          [ "$process/cwd" -ef . ] && grep -q 'listen-client-url[s]' "$process/cmdline" || continue
          echo etcd
          for inode in $(ls -l "$process/fd" | sed -n 's/.*socket:.//p' | tr -d ']'); do
            cat /proc/net/tcp* | awk -v inode="$inode" '$10 == inode && $4 == "0A" { print "listens at " $2 }'
          done
        done
        cd / && ${tools.etcdctl} get --print-value-only /k/8`;
      const result = await runDrill(verifiedSnapshot.id, {
        temporaryFolder: getParent(),
        probe: { command },
      });
      expect(result).toMatchObject({ passed: true });
      expect(readFileSync(looked, 'utf8')).toBe('700\netcd\nvalue 28\n');
    });

    it('restores an earlier revision, which no member has verified', async () => {
      const revision = verifiedSnapshot.revision - 5;
      const options = { revision, record: false };
      expect(await runDrill(verifiedSnapshot.id, options)).toMatchObject({
        passed: true,
        failure: undefined,
        confirmedBy: 'rows',
        proof: 'unproven',
        revision,
      });
      const ahead = runDrill(verifiedSnapshot.id, { ...options, revision: verifiedSnapshot.revision + 1 });
      await expect(ahead).rejects.toMatchObject({ code: 'moment.ahead' });
    });

    it('passes with a replacement object for a lost chunk', async () => {
      const { store } = test.cluster;
      const backUp = () => importFile({ store, ring: test.ring, cluster: 'mended', file: database });
      const { id } = await backUp();
      const cluster = clusterByName(store, test.ring, 'mended');
      const { snapshotMap } = await readSnapshot(cluster, id);
      await store.storage.delete(chunkName(cluster.id, snapshotMap.rowChunks[0]!.digest));
      await backUp();
      const { done } = await repair(await planRepair(store, test.ring));
      expect(done).toHaveLength(1);
      expect(await runDrill(id, {}, cluster)).toMatchObject({ passed: true, failure: undefined });
    });

    it('detects a corrupt chunk in the store', async () => {
      const { snapshotMap } = await readSnapshot(test.cluster, verifiedSnapshot.id);
      const file = path.join(test.folder, chunkName(test.cluster.id, snapshotMap.rowChunks[0]!.digest));
      const intactBytes = await readFile(file);
      await chmod(file, 0o600);
      const spoilt = Buffer.from(intactBytes);
      spoilt[intactBytes.length >> 1]! ^= 1;
      await writeFile(file, spoilt);
      try {
        const { passed, failure, report } = await runDrill(verifiedSnapshot.id);
        expect({ passed, code: failure?.code }).toEqual({ passed: false, code: 'object.rotten' });
        const reportMarker = await readMarker(test.cluster, 'report', report!);
        expect(reportMarker).toMatchObject({ passed: false, code: 'object.rotten' });
      } finally {
        await writeFile(file, intactBytes);
      }
    });

    it('detects a missing table even if the cache has it', async () => {
      const cache = { folder: path.join(scratch.folder, 'cache'), warn: () => undefined };
      const cached = { ...test.cluster, store: await openStore(test.storage, { cache }) };
      const { digest } = (await readSnapshot(cached, verifiedSnapshot.id)).snapshotMap.tables[0]!;
      await readTable(cached, digest);
      const file = path.join(test.folder, tableName(test.cluster.id, digest));
      await rename(file, `${file}.gone`);
      try {
        await readTable(cached, digest);
        const { failure } = await runDrill(verifiedSnapshot.id, {}, cached);
        expect(failure).toMatchObject({ code: 'object.missing' });
      } finally {
        await rename(`${file}.gone`, file);
      }
    });

    it('returns the result to a read-only user, and warns that it was not stored', async () => {
      const denied = new StorageError('storage.denied', 'you may not write here');
      const storage = { ...bindStorageMethods(test.storage), put: () => Promise.reject(denied) };
      const reader = { ...test.cluster, store: { ...test.cluster.store, storage } };
      const { failure, report, warnings } = await runDrill(newTimestampedId(new Date()), {}, reader);
      expect({ code: failure?.code, report }).toEqual({ code: 'object.missing', report: undefined });
      expect(warnings).toEqual([expect.stringMatching(/could not be saved .* you may not write here/)]);
    });

    it('rejects a record that was forged with a writer key', async () => {
      const { record, snapshotMap } = await readSnapshot(test.cluster, verifiedSnapshot.id);
      const ring = createCredentialRing(issueWriterCredential(test.bundle));
      const id = newTimestampedId(new Date());
      const hashKV = verifiedSnapshot.hashKV.map((answer) => ({ ...answer, hash: 1 }));
      const summary = { ...verifiedSnapshot, id, hashKV };
      const name = snapshotRecordName(test.cluster.id, id);
      await test.storage.put(
        name,
        encryptRecord(ring, test.cluster.id, summary, snapshotMap, record.neededObjects),
      );
      const { failure } = await runDrill(id);
      expect(failure).toMatchObject({
        code: 'drill.not-equal',
        message: expect.stringMatching(/rows show/) as string,
      });
      await test.storage.delete(name);
    });

    it('fails for a snapshot that the members contradicted, at any revision', async () => {
      const { record, snapshotMap } = await readSnapshot(test.cluster, verifiedSnapshot.id);
      const id = newTimestampedId(new Date());
      const [source] = verifiedSnapshot.hashKV;
      const other = { ...source!, hash: 1, equal: false, source: false };
      const hashKV = [source!, other, other];
      const summary = {
        ...verifiedSnapshot,
        id,
        hashKV,
        proof: 'mismatch',
        proofReason: 'they differ',
      } as const;
      const name = snapshotRecordName(test.cluster.id, id);
      await test.storage.put(
        name,
        encryptRecord(test.ring, test.cluster.id, summary, snapshotMap, record.neededObjects),
      );
      for (const revision of [undefined, summary.revision - 1])
        expect(await runDrill(id, { revision, record: false })).toMatchObject({
          passed: false,
          failure: { code: 'drill.not-equal', message: expect.stringContaining('corrupt member') as string },
        });
      await test.storage.delete(name);
    });

    describe('of an opaque snapshot', () => {
      /** Imports the database with one extra row at the end of the bucket `key`. */
      const opaque = async (odd: (last: Uint8Array) => Row): Promise<string> => {
        const buckets = readAllBucketsAndRows((await readFile(database)).subarray(0, -32)).map(
          ({ name, rows }) => [name, name === 'key' ? [...rows, odd(rows.at(-1)![0])] : rows] as const,
        );
        const file = scratch.writeNamedFile('opaque.db', buildBboltFile(Object.fromEntries(buckets)));
        const { store } = test.cluster;
        const options = { store, ring: test.ring, cluster: 'prod', file, skipHashCheck: true };
        const { id, encoding } = await importFile(options);
        expect(encoding).toBe('opaque');
        return id;
      };

      it('passes only if a probe confirms the data', async () => {
        // etcd never writes a put and a deletion with the same revision, but it starts on such a database.
        const id = await opaque((last) =>
          encodeRow({
            main: readMainRevision(last, 0),
            sub: readSubRevision(last, 0),
            key: 'nobody',
            value: undefined,
          }),
        );
        const { failure, keys } = await runDrill(id);
        expect({ code: failure?.code, keys }).toEqual({ code: 'drill.not-confirmed', keys: 20 });
        const probed = await runDrill(id, { probe: { command: 'true' } });
        expect(probed).toMatchObject({ passed: true, confirmedBy: 'probe' });
        const missed = await runDrill(id, { probe: { command: 'echo not there; exit 3' } });
        expect(missed.failure).toMatchObject({
          code: 'drill.probe-failed',
          message: 'the probe ended with exit code 3',
          context: { output: 'not there' },
        });
        const [report] = await listDrillReports(test.cluster, 1);
        expect(report).toMatchObject({ id: missed.report, passed: false });
        expect(Buffer.from(report!.output!, 'base64').includes('not there')).toBe(false);
        expect(decryptProbeOutput(test.cluster, report!.output!)).toBe('not there');
      });

      it('fails when etcd does not start on it', async () => {
        const { failure } = await runDrill(await opaque(() => [Buffer.from('~'), Buffer.from('odd')]));
        // etcdctl 3.4 parses the rows during the restore, so it fails first.
        expect(failure?.code).toBe(version === '3.4' ? 'restore.etcdutl-failed' : 'drill.etcd-failed');
        expect(failure?.message).toMatch(/ended with exit code \d/);
        expect(await readdir(temporaryFolder)).toEqual([]);
      });
    });

    it('warns at every drill that most keys have disappeared', async () => {
      const before = { type: 'drill', snapshot: 'the one before', passed: true, keys: 41 };
      await putReport(test.cluster, before, new Date());
      for (const _ of ['the first time', 'and again']) {
        const { passed, warnings } = await runDrill(verifiedSnapshot.id);
        expect({ passed, warnings }).toEqual({
          passed: true,
          warnings: [expect.stringMatching(/has 20 keys, .* the one before, had 41/)],
        });
      }
    });
  });
}
