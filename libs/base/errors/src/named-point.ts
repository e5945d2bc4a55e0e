import { type ErrorContext, isKlosetError } from './kloset-error.ts';

/** A restore point that a request names with a snapshot id, and that is therefore not refused as `latest` is. */
export interface NamedPoint {
  readonly snapshot: string;
  /** At most one of `revision` and `time` is set. Without both, the point is the snapshot itself. */
  readonly revision?: number | undefined;
  readonly time?: 'now' | undefined;
}

/** Returns the context with which a refusal offers another restore point. Each interface words the offer for its own user. */
export function offerPoint({ snapshot, revision, time }: NamedPoint): ErrorContext {
  return { offeredSnapshot: snapshot, offeredRevision: revision, offeredTime: time };
}

export function findOfferedPoint(error: unknown): NamedPoint | undefined {
  const { offeredSnapshot, offeredRevision, offeredTime } = isKlosetError(error) ? error.context : {};
  if (typeof offeredSnapshot !== 'string') return undefined;
  return {
    snapshot: offeredSnapshot,
    ...(typeof offeredRevision === 'number' && { revision: offeredRevision }),
    ...(offeredTime === 'now' && { time: offeredTime }),
  };
}
