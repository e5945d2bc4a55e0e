import { randomUUID } from 'node:crypto';
import { outcomeEvents } from '../events/emit-event.ts';
import { makeEvent } from '../events/cloud-event.ts';
import { type CloudEvent } from '../events/event-types.ts';
import { RESULT, SAMPLES } from '../spec-support/sample-events.ts';
import { RequestTracker } from './follow-backup.ts';

const [request, backup, other] = [randomUUID(), randomUUID(), randomUUID()];
const of = (id: string) => ({ cluster: 'prod', store: 'main', backup: id });
const requested = (id: string, became: string) =>
  makeEvent('backup.requested', { ...of(became), request: id, trigger: 'queue', joined: id !== became });
const started = (id: string) => makeEvent('backup.started', { ...of(id), attempt: randomUUID() });
const failed = (id: string) =>
  makeEvent('backup.failed', { ...of(id), error: { code: 'a.b', message: 'c' } });
const progress = (id: string) => makeEvent('backup.progress', { ...SAMPLES['backup.progress'], ...of(id) });
const outcome = (id: string, proof: 'proven' | 'unproven' | 'mismatch') =>
  outcomeEvents(id, { ...RESULT, proof });

function feed(tracker: RequestTracker, events: CloudEvent[]): string[] {
  return events.flatMap((event) => tracker.processEvent(event)).map(({ type }) => type);
}

describe('RequestTracker', () => {
  it('passes on only the events of its own backup, up to the final one', () => {
    const tracker = new RequestTracker(request);
    const events = [
      requested(other, other),
      requested(request, request),
      started(other),
      started(request),
      progress(request),
      failed(other),
      ...outcome(request, 'proven'),
      failed(request),
    ];
    expect(feed(tracker, events)).toEqual([
      'backup.requested',
      'backup.started',
      'backup.progress',
      'backup.committed',
    ]);
    expect(tracker.ended).toBe(true);
  });

  it('passes on events of a joined backup that arrived before backup.requested', () => {
    const tracker = new RequestTracker(request);
    const events = [
      started(backup),
      progress(backup),
      ...outcome(backup, 'proven'),
      requested(request, backup),
    ];
    expect(feed(tracker, events)).toEqual(['backup.requested', 'backup.started', 'backup.committed']);
    expect(tracker.ended).toBe(true);
  });

  it.each(['unproven', 'mismatch'] as const)('continues after the backup.%s event', (proof) => {
    const tracker = new RequestTracker(request);
    const [doubt, committed] = outcome(request, proof);
    expect(feed(tracker, [requested(request, request), doubt!])).toContain(`backup.${proof}`);
    expect(tracker.ended).toBe(false);
    feed(tracker, [committed!]);
    expect(tracker.ended).toBe(true);
  });

  it('ends after a refusal or a failure', () => {
    const [refused, dead] = [new RequestTracker(request), new RequestTracker(request)];
    const refusal = makeEvent('request.refused', { ...SAMPLES['request.refused'], request });
    expect(feed(refused, [refusal, refusal])).toEqual(['request.refused']);
    expect(refused.ended).toBe(true);
    expect(feed(dead, [requested(request, request), failed(request)])).toContain('backup.failed');
    expect(dead.ended).toBe(true);
  });

  it('drops duplicate events', () => {
    const tracker = new RequestTracker(request);
    const begin = started(request);
    expect(feed(tracker, [requested(request, request), begin, begin, requested(request, request)])).toEqual([
      'backup.requested',
      'backup.started',
    ]);
  });

  it('accepts the backup id from the caller if backup.requested is missing', () => {
    const tracker = new RequestTracker(request);
    expect(feed(tracker, [started(other), started(backup)])).toEqual([]);
    expect(tracker.setBackup(backup).map(({ type }) => type)).toEqual(['backup.started']);
    expect(tracker.setBackup(other)).toEqual([]);
    expect(feed(tracker, [failed(other), failed(backup)])).toEqual(['backup.failed']);
  });
});
