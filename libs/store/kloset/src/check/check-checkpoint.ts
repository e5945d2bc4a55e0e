import { mapConcurrently } from '@etcd-kloset/timing';
import { type Cluster, MAX_RECORD_BYTES } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { parseObjectName } from '../format/object-names.ts';
import {
  type CheckpointCopy,
  isIntactJournalCopy,
  readNewestCheckpoint,
  toCopiedContent,
} from '../journal/checkpoint-entry.ts';
import { type JournalObject } from '../journal/journal.ts';
import { readObject } from '../store/read-object.ts';
import { addFinding, type ClusterCheck } from './cluster-check-state.ts';

const READ_CONCURRENCY = 16;

/**
 * Compares the newest checkpoint with the objects that it repeats. Readers use no older checkpoint. A corrupt object
 * is skipped, because the other parts of the check report it.
 */
export async function checkNewestCheckpoint(
  check: ClusterCheck,
  cluster: Cluster,
  journal: readonly JournalObject[],
): Promise<void> {
  const { storage, options } = check;
  const checkpoint = await readNewestCheckpoint(cluster, journal);
  if (checkpoint === undefined) return;
  const isWrong = async (copy: CheckpointCopy): Promise<boolean> => {
    const { name, size, modified, content, epoch } = copy;
    const { kind, cluster: clusterId } = parseObjectName(name);
    if (
      kind === 'unknown' ||
      clusterId !== cluster.id ||
      isIntactJournalCopy(copy) ||
      check.skipsMarker(name)
    )
      return false;
    const maxBytes = Math.min(size, MAX_RECORD_BYTES);
    const expected =
      check.readContents.get(name) ??
      (await ignoreObjectError(
        readObject({ storage }, name, maxBytes, (bytes) => toCopiedContent(name, bytes), options.signal),
        options.signal,
      ));
    if (expected === undefined || (expected.content === content && expected.epoch === epoch)) return false;
    // Readers ignore the copy of an object that has been written again since.
    return (await storage.stat(name))?.modified.getTime() === modified;
  };
  const copies = [...checkpoint.copies.values()];
  const wrongCopy = copies[(await mapConcurrently(copies, READ_CONCURRENCY, isWrong)).indexOf(true)];
  if (wrongCopy !== undefined)
    addFinding(check, checkpoint.name, {
      problem: 'malformed',
      message: `The checkpoint ${checkpoint.name} differs from ${wrongCopy.name}. Restores are not affected, and \`etcd-kloset prune\` writes a new checkpoint.`,
    });
}
