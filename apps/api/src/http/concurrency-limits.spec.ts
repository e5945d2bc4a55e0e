import { ApiError } from '../api-error.ts';
import { createRejectingLimiter, createSlotPool } from './concurrency-limits.ts';

describe('a rejecting limiter', () => {
  it('rejects beyond its limit, and releases each slot once', () => {
    const places = createRejectingLimiter(2);
    const full = (): ApiError => new ApiError('download.too-many', 'Full.');
    const free = places.acquireOrThrow(full);
    places.acquireOrThrow(full);
    expect(() => places.acquireOrThrow(full)).toThrow('Full.');
    free();
    free();
    places.acquireOrThrow(full);
    expect(() => places.acquireOrThrow(full)).toThrow('Full.');
  });
});

const full = (): ApiError => new ApiError('download.too-many', 'Full.');

describe('a slot pool', () => {
  it('hands released slots to waiting requests in order', async () => {
    const places = createSlotPool(1);
    const first = await places.take(full);
    expect(first.releaseRequest.aborted).toBe(false);
    const order: string[] = [];
    const second = places.take(full).then((place) => {
      order.push('second');
      return place;
    });
    const third = places.take(full).then(() => order.push('third'));
    expect(first.releaseRequest.aborted).toBe(true);
    first.releaseSlot();
    first.releaseSlot();
    const place = await second;
    // Another request is already waiting.
    expect(place.releaseRequest.aborted).toBe(true);
    expect(order).toEqual(['second']);
    place.releaseSlot();
    await third;
  });

  it('rejects after its timeout without leaking a slot', async () => {
    const places = createSlotPool(1, 20);
    const held = await places.take(full);
    await expect(places.take(full)).rejects.toThrow('Full.');
    held.releaseSlot();
    (await places.take(full)).releaseSlot();
  });

  it('gives no slot to a cancelled request', async () => {
    const places = createSlotPool(1);
    const held = await places.take(full);
    const gone = new AbortController();
    const waiting = places.take(full, gone.signal);
    gone.abort(new Error('gone'));
    held.releaseSlot();
    await expect(waiting).rejects.toThrow('gone');
    await expect(places.take(full, gone.signal)).rejects.toThrow('gone');
    const next = await places.take(full);
    expect(next.releaseRequest.aborted).toBe(false);
  });
});
