import { BACKUP, EVENT_TYPES, RESULT, SAMPLES } from '../spec-support/sample-events.ts';
import { IDENTIFIED_TYPES, makeEvent, parseEvent } from './cloud-event.ts';
import { outcomeEvents } from './emit-event.ts';

const TRACE = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';

describe('an event', () => {
  it.each(EVENT_TYPES)('%s is valid CloudEvents 1.0 JSON and survives a round trip', (type) => {
    const event = makeEvent(type, SAMPLES[type], { time: new Date(0) });
    expect(event).toMatchObject({
      specversion: '1.0',
      source: '/etcd-kloset',
      type,
      subject: 'cluster' in SAMPLES[type] ? 'prod' : type.startsWith('webhook.') ? 'pager' : 'main',
      time: '1970-01-01T00:00:00.000Z',
      datacontenttype: 'application/json',
      data: SAMPLES[type],
    });
    expect(event.id).not.toBe('');
    expect(event.summary).toMatch(/^[A-Z][^\n]+\.$/);
    expect(event.summary).toContain(event.subject);
    expect(event.summary).not.toMatch(/undefined|NaN|\. /);
    expect(parseEvent(JSON.parse(JSON.stringify(event)))).toEqual(event);
  });

  it('carries a valid trace context and rejects an invalid one', () => {
    expect(makeEvent('store.reachable', { store: 'main' }, { traceparent: TRACE }).traceparent).toBe(TRACE);
    expect(() => makeEvent('store.reachable', { store: 'main' }, { traceparent: 'x' })).toThrow(
      /traceparent/,
    );
  });

  it('is rejected when invalid, with an error that names the field but not its value', () => {
    const event = makeEvent('backup.failed', SAMPLES['backup.failed']);
    const bad = [
      [{ ...event, specversion: '0.3' }, /specversion/],
      [{ ...event, type: 'backup.exploded' }, /type/],
      [{ ...event, time: 'yesterday' }, /time/],
      [{ ...event, data: { ...event.data, store: 'No Such Store!' } }, /data\.store/],
      [{ ...event, data: undefined }, /data/],
      [null, /event: /],
      ['text', /event: /],
    ] as const;
    for (const [value, message] of bad) {
      expect(() => parseEvent(value)).toThrow(
        expect.objectContaining({
          code: 'event.invalid',
          message: expect.stringMatching(message) as string,
        }) as Error,
      );
    }
    expect(() => parseEvent({ ...event, data: { ...event.data, store: 'hunter2 hunter2' } })).toThrow(
      expect.objectContaining({ message: expect.not.stringContaining('hunter2') as string }) as Error,
    );
  });

  it('from a newer version is parsed without its unknown fields', () => {
    const event = makeEvent('store.reachable', { store: 'main' });
    expect(parseEvent({ ...event, sequence: '1', data: { store: 'main', region: 'moon' } })).toEqual(event);
  });

  it('has long error messages truncated', () => {
    const error = { code: 'x.y', message: 'a'.repeat(100_000) };
    const { data } = makeEvent('store.unreachable', { store: 'main', error });
    expect(data.error.message).toHaveLength(2000);
  });
});

describe('the events of a committed backup', () => {
  it('are backup.committed, after an event with the reason if the snapshot is not verified', () => {
    const types = (proof: 'proven' | 'unproven' | 'mismatch'): string[] =>
      outcomeEvents(BACKUP, { ...RESULT, proof, proofReason: 'because' }).map(({ type }) => type);
    expect(types('proven')).toEqual(['backup.committed']);
    expect(types('unproven')).toEqual(['backup.unproven', 'backup.committed']);
    expect(types('mismatch')).toEqual(['backup.mismatch', 'backup.committed']);
    const [first] = outcomeEvents(BACKUP, { ...RESULT, proof: 'unproven', proofReason: 'because' });
    expect(first!.data).toMatchObject({ reason: 'because', snapshot: RESULT.snapshot });
  });

  it('stay small however many warnings the backup has', () => {
    const warnings = Array.from({ length: 1000 }, () => 'w'.repeat(10_000));
    const [event] = outcomeEvents(BACKUP, { ...RESULT, warnings });
    expect(JSON.stringify(event).length).toBeLessThan(20_000);
  });
});

describe('the id of an event', () => {
  it('is random for repeatable event types unless the caller provides one', () => {
    for (const type of EVENT_TYPES.filter((type) => !IDENTIFIED_TYPES.includes(type))) {
      const [first, second] = [makeEvent(type, SAMPLES[type]), makeEvent(type, SAMPLES[type])];
      expect(first.id).not.toBe(second.id);
      expect(makeEvent(type, SAMPLES[type], { id: 'ours' }).id).toBe('ours');
    }
  });
});
