/* Stores snapshots of made-up databases, one after another, under one cluster name. */
import { recordAccess, type SnapshotSummary } from '@etcd-kloset/kloset';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import {
  bindStorageMethods,
  buildBboltFile,
  encodeRow,
  makeTestStore,
  OTHER_BUCKETS,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { createLocalSink } from '../4-store/chunk-sink.ts';
import { commitDraft } from '../5-commit/commit-draft.ts';
import { draftFile, FACTS, STARTED_AT } from './drafted-file.ts';

let scratch: ScratchFolder;
let threads: WorkerThreads;
export let test: TestStore;
let minute: number;

/** Gives each test of the file an empty store. */
export function useEmptyStore(): void {
  beforeAll(() => {
    scratch = new ScratchFolder();
    threads = new WorkerThreads(1);
  });
  beforeEach(async () => {
    test = await makeTestStore();
    minute = 0;
  });
  afterEach(() => test.remove());
  afterAll(async () => {
    await threads.close();
    scratch.remove();
  });
}

export const rows = (name: string, from: number, to: number): Write[] =>
  Array.from({ length: to - from }, (_, i) => ({
    main: from + i,
    key: `/${name}/${from + i}`,
    value: 'v'.repeat(50),
  }));

/** The row that a restore with a revision bump leaves. It has no value at all. */
export const BUMP: Write = { main: 1000, key: '', value: '' };

function buildFile(writes: readonly Write[], compactRevision?: number): Buffer {
  const key = writes.map((each) =>
    each === BUMP ? ([encodeRow(each)[0], Buffer.alloc(0)] as const) : encodeRow(each),
  );
  const meta = OTHER_BUCKETS['meta']!.map(([name, value]) =>
    compactRevision !== undefined && String(name).endsWith('CompactRev')
      ? ([name, encodeRow({ main: compactRevision, key: '', value: '' })[0]] as const)
      : ([name, value] as const),
  );
  return buildBboltFile({ ...OTHER_BUCKETS, meta, key });
}

export interface Backup {
  readonly minutesLater?: number;
  readonly compactRevision?: number;
  /** Omits the count of keys, as releases up to 0.3 did. */
  readonly isOldRelease?: boolean;
  /** Makes it a backup of a live cluster, which detects rollbacks. */
  readonly readClusterRevision?: () => Promise<number>;
  readonly members?: SnapshotSummary['etcd']['members'];
}

export const ON_PROD_HOST: Backup = {
  members: [{ id: '1', name: 'cp1', peerUrls: ['https://cp1:2380'], learner: false }],
};

/** Stores a snapshot under the name `prod`, from an etcd cluster with the given id. */
export async function backUp(
  clusterId: string,
  writes: readonly Write[],
  { isOldRelease, minutesLater = 10, members = [], readClusterRevision, compactRevision }: Backup = {},
): Promise<SnapshotSummary> {
  minute += minutesLater;
  const time = new Date(STARTED_AT.getTime() + minute * 60_000);
  const now = (): Date => time;
  const storage = { ...bindStorageMethods(test.storage), now: () => Promise.resolve(time) };
  const cluster = { ...test.cluster, store: { ...test.cluster.store, storage } };
  const warnings: string[] = [];
  const sink = createLocalSink(cluster, threads);
  const { draft, loadTable } = await draftFile(cluster, scratch, buildFile(writes, compactRevision), sink, {
    startedAt: time,
    readClusterRevision,
    warnings,
    warn: (each) => warnings.push(each),
    facts: { ...FACTS, time, etcd: { ...FACTS.etcd, clusterId, members } },
  });
  const summary = isOldRelease === true ? { ...draft.summary, keys: undefined } : draft.summary;
  return commitDraft(cluster, { ...draft, summary }, (sequence) => sink.findStoredChunk(sequence), {
    now,
    loadTable,
  });
}

export const recordRestore = ({ id, revision }: SnapshotSummary): Promise<unknown> =>
  recordAccess(
    test.cluster,
    { action: 'restore', detail: '', snapshot: id, revision },
    { warn: () => undefined },
  );
