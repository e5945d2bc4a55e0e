import { type Cluster } from '../cluster/cluster-folder.ts';
import { CHECKPOINT_ENTRY, readNewestCheckpoint, toCopiedContent } from '../journal/checkpoint-entry.ts';
import { appendJournalEntry } from '../journal/journal.ts';

/** Writes a checkpoint that claims other bytes for an object, as a host with a maintenance key could. */
export async function forgeCheckpoint(cluster: Cluster, name: string, bytes: Buffer): Promise<void> {
  const { size, modified } = (await cluster.store.storage.stat(name))!;
  const copy = { name, size, modified: +modified, ...toCopiedContent(name, bytes) };
  const copies = new Map((await readNewestCheckpoint(cluster))?.copies).set(name, copy);
  await appendJournalEntry(cluster, CHECKPOINT_ENTRY, { objects: [...copies.values()] });
}
