import { decodeWriteTimes, type Timeline } from '@etcd-kloset/kloset';

export interface WriteTimeBound {
  /** The revision had been written by this time. */
  readonly time: Date;
  /** Whether the follower saw the write happen. Otherwise the write may be much older than `time`. */
  readonly isExact: boolean;
}

/** Returns a function that tells when a revision of a timeline was written, or undefined for a revision that is not stored. */
export function createWriteTimeLookup({
  segments,
  snapshots,
}: Pick<Timeline, 'segments' | 'snapshots'>): (revision: number) => WriteTimeBound | undefined {
  const writeTimesBySegmentId = new Map<string, ReturnType<typeof decodeWriteTimes>>();
  let segment: Timeline['segments'][number] | undefined;
  return (revision) => {
    const containsRevision = ({ after, to }: NonNullable<typeof segment>): boolean =>
      after < revision && revision <= to;
    // Callers ask for neighbouring revisions, so the previous segment usually has the next one too.
    if (segment === undefined || !containsRevision(segment)) segment = segments.find(containsRevision);
    if (segment === undefined) {
      const snapshot = snapshots.find((each) => Math.max(1, each.revision) >= revision);
      return snapshot && { time: new Date(snapshot.time), isExact: false };
    }
    if (!writeTimesBySegmentId.has(segment.id))
      writeTimesBySegmentId.set(segment.id, decodeWriteTimes(segment.writeTimes));
    const atMs = writeTimesBySegmentId
      .get(segment.id)!
      .find(([writtenRevision]) => writtenRevision >= revision)?.[1];
    return { time: new Date(atMs ?? segment.receivedMs), isExact: atMs !== undefined };
  };
}
