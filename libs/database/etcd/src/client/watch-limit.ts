/*
 * Decides whether etcd can afford a watch that is behind.
 *
 * etcd sends such a watch 1,000 revisions at a time. For each batch, it loads all remaining revisions into memory, under a
 * lock that writes need. The work therefore grows with the square of the backlog. It is counted here in the bytes that
 * etcd allocates. `npm run bench -- backlog` measures the result.
 */
import { formatCount } from '@etcd-kloset/errors';
import { EtcdError } from './etcd-error.ts';

export const BATCH_REVISIONS = 1000;
/** What etcd allocates to load a revision, in addition to its key and value. */
const REVISION_OVERHEAD_BYTES = 850;
/** Sending a byte costs as much as loading it this many times, because etcd copies it into a response. */
const SENDING_FACTOR = 5;
/** Loading this much takes about a tenth of a second, for which writes wait. */
const MAX_LOAD_BYTES = 128e6;
/** A watch may cost as much as reading the database once. A small database counts as this large, because it is cheap either way. */
const MIN_DATABASE_BYTES = 400e6;

/** The revisions that a watch has yet to receive. */
export interface Backlog {
  readonly revisions: number;
  /** The estimated size of their keys and values, or 0 if that is unknown. */
  readonly bytes: number;
}

/** Whether a watch would delay other clients' writes, or cost etcd more than a full snapshot. */
export function isTooCostlyToWatch({ revisions, bytes }: Backlog, databaseBytes: number): boolean {
  if (revisions <= 0) return false;
  const loadBytes = bytes + revisions * REVISION_OVERHEAD_BYTES;
  const batchCount = Math.ceil(revisions / BATCH_REVISIONS);
  const totalBytes = (loadBytes * (batchCount + 1)) / 2 + bytes * SENDING_FACTOR;
  return loadBytes > MAX_LOAD_BYTES || totalBytes > Math.max(MIN_DATABASE_BYTES, databaseBytes);
}

export function tooFarBehindError(revisions: number): EtcdError {
  return new EtcdError(
    'etcd.too-far-behind',
    `The watch is ${formatCount(revisions)} revisions behind, and catching up would burden etcd more than a full snapshot.`,
    { advice: 'Take a full snapshot.' },
  );
}
