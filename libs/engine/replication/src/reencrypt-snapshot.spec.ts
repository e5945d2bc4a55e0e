import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createCredentialRing, issueWriterCredential, type SnapshotSummary } from '@etcd-kloset/kloset';
import { importFile } from '@etcd-kloset/backup';
import { openSnapshot, readAttachments, restoreToFile } from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  buildBboltFile,
  buildEtcdFile,
  makeTestStore,
  OTHER_BUCKETS,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { reencryptSnapshot, type ReencryptOptions } from './reencrypt-snapshot.ts';

const writes = (count: number): Write[] =>
  Array.from({ length: count }, (_, i) => ({ main: 10 + i, key: `/k/${i % 50}`, value: `value ${i}` }));
const TIMES = ['2026-05-01T00:00:00Z', '2026-05-01T01:00:00Z'];

let scratch: ScratchFolder;
let here: TestStore;
let there: TestStore;
let older: SnapshotSummary;
let newer: SnapshotSummary;
beforeAll(async () => {
  scratch = new ScratchFolder();
  [here, there] = [await makeTestStore(), await makeTestStore()];
  const attach = scratch.writeNamedFile('config.yaml', Buffer.from('encryption: none'));
  older = await importWrites(writes(900), TIMES[0]!, [attach]);
  newer = await importWrites(writes(1000), TIMES[1]!);
});
afterAll(async () => {
  await here.remove();
  await there.remove();
  scratch.remove();
});

function importWrites(rows: readonly Write[], time: string, attach?: readonly string[]) {
  return importBytes(buildEtcdFile(rows), time, attach);
}

function importBytes(bytes: Buffer, time: string, attach?: readonly string[]): Promise<SnapshotSummary> {
  return importFile({
    store: here.cluster.store,
    ring: here.ring,
    cluster: 'prod',
    file: scratch.writeNamedFile(`${time}.db`, bytes),
    time: new Date(time),
    labels: { team: 'blue' },
    skipHashCheck: true,
    attach,
  });
}

const open = ({ id }: SnapshotSummary, store = here): Promise<OpenedSnapshot> =>
  openSnapshot(store.cluster.store, store.ring, id, 'prod');
const reseal = (snapshot: OpenedSnapshot, options: Partial<ReencryptOptions> = {}) =>
  reencryptSnapshot({
    snapshot,
    to: there.cluster.store,
    ring: createCredentialRing(issueWriterCredential(there.bundle)),
    ...options,
  });

async function restored(snapshot: OpenedSnapshot): Promise<Buffer> {
  const file = path.join(scratch.folder, `${snapshot.summary.id}-${snapshot.cluster.ring.store}.db`);
  await restoreToFile(snapshot, file);
  return readFileSync(file);
}

describe('a snapshot that is re-encrypted for a store with other keys', () => {
  it('keeps its content and metadata, records its origin, and deduplicates against the target', async () => {
    const first = await reseal(await open(older));
    const second = await reseal(await open(newer));
    expect(first).toMatchObject({
      id: older.id,
      time: older.time,
      labels: { team: 'blue' },
      statusHash: older.statusHash,
      buckets: older.buckets,
      stream: older.stream,
      proof: older.proof,
      proofReason: older.proofReason,
      copiedFrom: { store: here.ring.store, snapshot: older.id },
    });
    expect(second).toMatchObject({ id: newer.id, parent: older.id, rows: { total: 1000, new: 100 } });
    expect(second.bytes.stream).toBe(newer.bytes.stream);
    const copy = await open(newer, there);
    expect((await restored(copy)).equals(await restored(await open(newer)))).toBe(true);
    const [file] = await readAttachments(await open(older, there));
    expect([file!.name, Buffer.from(file!.bytes).toString()]).toEqual(['config.yaml', 'encryption: none']);
  });

  it('is left unchanged by a second copy', async () => {
    const first = await reseal(await open(older));
    const second = await reseal(await open(older));
    expect(second).toEqual(first);
  });

  it('stays opaque if it was opaque', async () => {
    const odd = [[Buffer.from('no revision'), Buffer.from('x')]] as const;
    const opaque = await importBytes(buildBboltFile({ ...OTHER_BUCKETS, key: odd }), '2026-05-01T02:00:00Z');
    expect(opaque.encoding).toBe('opaque');
    const copy = await reseal(await open(opaque));
    expect(copy).toMatchObject({
      encoding: 'opaque',
      stream: opaque.stream,
      opaqueReason: opaque.opaqueReason,
    });
    expect(copy.warnings).toEqual(opaque.warnings);
  });

  it('stops with the reason of the signal, and leaves no record', async () => {
    const target = await makeTestStore();
    const controller = new AbortController();
    const copying = reseal(await open(older), {
      to: target.cluster.store,
      ring: target.ring,
      signal: controller.signal,
      progress: () => controller.abort(new Error('enough')),
    });
    await expect(copying).rejects.toThrow('enough');
    for await (const { name } of target.storage.list('clusters/')) expect(name).not.toMatch(/snapshots/);
    await target.remove();
  });
});
