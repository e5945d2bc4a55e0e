import { chmod, readFile, rm, writeFile } from 'node:fs/promises';
import { putSegment } from '@etcd-kloset/kloset';
import { REVISION_KEY_SIZE, writeRevisionKey } from '@etcd-kloset/mvcc';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import path from 'node:path';

/** Modifies a store's files directly, to simulate disk corruption or a manual mistake. */
export interface StoreDamager {
  /** Replaces the object's bytes with the result of `change`, or deletes the object if that is undefined. */
  change(name: string, change: (bytes: Buffer) => Uint8Array | undefined): Promise<void>;
  read(name: string): Promise<Buffer>;
  /** Restores the original content of all changed objects. */
  undo(): Promise<void>;
}

export function createStoreDamager(storeFolder: string): StoreDamager {
  const objectPath = (name: string): string => path.join(storeFolder, name);
  const before = new Map<string, Buffer>();
  const write = async (name: string, bytes: Uint8Array | undefined): Promise<void> => {
    await rm(objectPath(name), { force: true });
    if (bytes === undefined) return;
    await writeFile(objectPath(name), bytes);
    await chmod(objectPath(name), 0o444);
  };
  return {
    async change(name, change) {
      const bytes = await readFile(objectPath(name));
      if (!before.has(name)) before.set(name, bytes);
      await write(name, change(Buffer.from(bytes)));
    },
    read: (name) => readFile(objectPath(name)),
    async undo() {
      for (const [name, bytes] of before) await write(name, bytes);
      before.clear();
    },
  };
}

/** Stores a change-log segment whose row for the snapshot's last revision differs from the row in etcd. */
export async function putMismatchingSegment({ cluster, summary }: OpenedSnapshot): Promise<void> {
  const bytes = Buffer.alloc(REVISION_KEY_SIZE);
  writeRevisionKey(bytes, 0, summary.revision, 0, false);
  const rows = { bytes, lengths: Uint32Array.of(bytes.length), tombstones: Uint8Array.of(0) };
  const segment = {
    etcdCluster: summary.etcd.clusterId!,
    after: summary.revision - 1,
    to: summary.revision,
    times: [],
  };
  await putSegment(cluster, segment, rows, new Date());
}
