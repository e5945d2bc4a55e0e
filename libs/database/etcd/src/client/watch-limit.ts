/**
 * etcd sends a watch 1,000 old revisions at a time, and reads all remaining ones for each batch, under a lock that writes
 * need. The cost therefore grows with the square of the backlog, and beyond this one it exceeds that of a full snapshot.
 */
const MAX_BACKLOG_REVISIONS = 30_000;

/** Whether a watch that starts after a revision would stall the writes of an etcd that is at `currentRevision`. */
export function isTooFarBehindToWatch(after: number, currentRevision: number): boolean {
  return currentRevision - after > MAX_BACKLOG_REVISIONS;
}
