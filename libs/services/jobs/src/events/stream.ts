import { JobsError } from '../errors.ts';
import { parseEvent } from './cloud-event.ts';
import { type CloudEvent, type EventType } from './event-types.ts';

/**
 * A stream entry as ioredis returns it. `fields` is null if the entry was trimmed before it was acknowledged.
 */
export type RawEntry = readonly [id: string, fields: readonly string[] | null];

/** A stream entry whose JSON is not parsed yet, because most readers filter out most entries. */
export interface StreamEntry {
  readonly id: string;
  readonly type: string | undefined;
  readonly subject: string | undefined;
  readonly json: string | undefined;
}

export interface EventFilter {
  readonly types?: readonly EventType[] | undefined;
  /** The cluster name, or the store name for events that have no cluster. */
  readonly subject?: string | undefined;
}

/** An entry that is not a valid event. It is corrupt or comes from a newer version. */
export interface UnreadableEntry {
  readonly id: string;
  /** The event type stated in the entry. */
  readonly type: string | undefined;
  readonly error: JobsError;
}

export function toStreamEntry(id: string, fields: readonly string[]): StreamEntry {
  const valuesByField = new Map<string, string>();
  for (let index = 0; index + 1 < fields.length; index += 2)
    valuesByField.set(fields[index]!, fields[index + 1]!);
  return {
    id,
    type: valuesByField.get('type'),
    subject: valuesByField.get('subject'),
    json: valuesByField.get('event'),
  };
}

/** Entries without a type or subject pass the filter, so that parsing reports them as unreadable. */
export function matchesFilter({ type, subject }: StreamEntry, filter: EventFilter): boolean {
  if (
    type !== undefined &&
    filter.types !== undefined &&
    !(filter.types as readonly string[]).includes(type)
  ) {
    return false;
  }
  return subject === undefined || filter.subject === undefined || subject === filter.subject;
}

/** Throws `event.invalid`. */
function parseEntryEvent({ json, type }: StreamEntry): CloudEvent {
  if (json === undefined) throw new JobsError('event.invalid', 'The stream entry has no event field.');
  let parsedJson: unknown;
  try {
    parsedJson = JSON.parse(json);
  } catch {
    throw new JobsError('event.invalid', 'The stream entry does not contain valid JSON.');
  }
  const event = parseEvent(parsedJson);
  if (event.type !== type)
    throw new JobsError('event.invalid', 'The type of the stream entry differs from the type of its event.');
  return event;
}

/** Parses an entry into an event, or describes why it is unreadable. */
export function tryParseEntry(
  entry: StreamEntry,
): { readonly event: CloudEvent } | { readonly unreadable: UnreadableEntry } {
  try {
    return { event: parseEntryEvent(entry) };
  } catch (error) {
    if (!(error instanceof JobsError)) throw error;
    return { unreadable: { id: entry.id, type: entry.type, error } };
  }
}

/** The position before the first entry. */
export const STREAM_START = '0-0';

/** Whether the text is a stream id: `<ms>-<n>`, or `<ms>` as short for `<ms>-0`. */
export function isStreamId(text: string): boolean {
  return /^\d{1,19}(-\d{1,19})?$/.test(text);
}

/** Compares two stream ids in stream order, for use with `sort`. */
export function compareStreamIds(a: string, b: string): number {
  const [aMs, aSequence] = splitStreamId(a);
  const [bMs, bSequence] = splitStreamId(b);
  if (aMs !== bMs) return aMs < bMs ? -1 : 1;
  if (aSequence !== bSequence) return aSequence < bSequence ? -1 : 1;
  return 0;
}

function splitStreamId(id: string): [bigint, bigint] {
  const [milliseconds = '0', sequence = '0'] = id.split('-');
  return [BigInt(milliseconds), BigInt(sequence)];
}

/** A range of events that a reader may have missed because the stream no longer contains them. */
export interface EventGap {
  /** The id of the last entry that the reader saw. */
  readonly after: string;
  /** The id of the oldest remaining entry, or `undefined` if the stream is empty. */
  readonly next: string | undefined;
}

/** The parts of the `XINFO STREAM` reply that gap detection needs. */
export interface StreamInfo {
  readonly first: string | undefined;
  readonly lastGenerated: string;
}

/** Parses the `XINFO STREAM` reply, a flat list of names and values. */
export function parseStreamInfo(reply: readonly unknown[]): StreamInfo {
  const readInfoField = (name: string): unknown => reply[reply.indexOf(name) + 1];
  const firstEntry = readInfoField('first-entry') as readonly [string] | null;
  return { first: firstEntry?.[0], lastGenerated: readInfoField('last-generated-id') as string };
}

/**
 * Returns a gap if the reader's last entry, `after`, is no longer in the stream. This can be a false alarm,
 * because `after` itself may be the last entry that was trimmed.
 */
export function findGapAfter(after: string, info: StreamInfo | undefined): EventGap | undefined {
  if (compareStreamIds(after, STREAM_START) === 0) return undefined;
  const lastIdComparedToPosition = info === undefined ? -1 : compareStreamIds(info.lastGenerated, after);
  // No entry was added after the reader's position, so trimming cannot have lost any.
  if (lastIdComparedToPosition === 0) return undefined;
  const isPositionInStream =
    lastIdComparedToPosition > 0 && info?.first !== undefined && compareStreamIds(info.first, after) <= 0;
  return isPositionInStream ? undefined : { after, next: info?.first };
}

/**
 * Returns the position to continue from. This is normally `after`, or the start if the stream no longer
 * exists. If Redis has lost its newest entries, including `after`, it is the last remaining entry: the reader
 * has seen that one, and new ids are greater because they are timestamps.
 *
 * A stream that was recreated after the clock moved backwards looks the same, and its existing entries are
 * skipped. The reader is still notified of a gap. Reading from the start instead would replay up to 100,000
 * old events to every reader after each power failure.
 */
export function chooseResumePosition(after: string, info: StreamInfo | undefined): string {
  if (info === undefined) return STREAM_START;
  return compareStreamIds(info.lastGenerated, after) < 0 ? info.lastGenerated : after;
}
