import { type ErrorContext, isKlosetError } from './kloset-error.ts';

/** A restore point that a request names with a snapshot id, and that is therefore not refused as `latest` is. */
export interface NamedPoint {
  readonly snapshot: string;
  /** At most one of `revision` and `time` is set. Without both, the point is the snapshot itself. */
  readonly revision?: number | undefined;
  readonly time?: 'now' | undefined;
}

/**
 * Returns the context with which a refusal offers another restore point. Each interface words the offer for its own user.
 *
 * @param later for a refused time, the point on its other side
 */
export function offerPoint(
  { snapshot, revision, time }: NamedPoint,
  later?: Omit<NamedPoint, 'time'>,
): ErrorContext {
  return {
    offeredSnapshot: snapshot,
    offeredRevision: revision,
    offeredTime: time,
    ...(later && { laterSnapshot: later.snapshot, laterRevision: later.revision }),
  };
}

export function findLaterOfferedPoint(error: unknown): Omit<NamedPoint, 'time'> | undefined {
  const { laterSnapshot, laterRevision } = isKlosetError(error) ? error.context : {};
  if (typeof laterSnapshot !== 'string') return undefined;
  return { snapshot: laterSnapshot, ...(typeof laterRevision === 'number' && { revision: laterRevision }) };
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
