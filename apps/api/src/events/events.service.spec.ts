import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { makeEvent } from '@etcd-kloset/jobs/internal';
import { type Role } from '@etcd-kloset/platform';
import { jest } from '@jest/globals';
import { type Response } from 'express';
import { type ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type FeedItem } from './event-feed.ts';
import { watchForRevocation, createEventFilter, sendEvents } from './events.service.ts';

it('events that name etcd keys go only to administrators', async () => {
  const read = makeEvent('values.read', {
    cluster: 'prod',
    store: 'main',
    snapshot: 'x',
    requestedBy: 'shop',
    keys: ['/registry/secrets/shop/db'],
    masked: true,
  });
  const isDelivered = async (role: Role): Promise<boolean> =>
    createEventFilter(
      {} as unknown as ClusterAccessService,
      { name: 'x', role, clusters: undefined },
      {},
    )(read);
  const roles: readonly Role[] = ['viewer', 'reader', 'operator', 'admin'];
  expect(await Promise.all(roles.map(isDelivered))).toEqual([false, false, false, true]);
});

it('an idle stream periodically sends its position', async () => {
  jest.useFakeTimers();
  try {
    const response = new PassThrough();
    const ended = Promise.withResolvers<undefined>();
    async function* items(): AsyncGenerator<FeedItem> {
      yield { is: 'position', id: '1-0' };
      await ended.promise;
    }
    const sending = sendEvents(
      response as unknown as Response,
      { items: items(), getResumeId: () => '7-0' },
      (item) => item,
    );
    await Promise.resolve();
    jest.advanceTimersByTime(15_000);
    ended.resolve(undefined);
    await sending;
    const blocks = (await text(response)).split('\n\n');
    expect(blocks).toContain('id: 1-0');
    expect(blocks).toContain(': still here\nid: 7-0');
  } finally {
    jest.useRealTimers();
  }
});

const ADMIN = { name: 'a', role: 'admin', clusters: undefined } as const;

it.each([
  ['its session has ended', () => Promise.resolve(undefined)],
  ['its key was removed', () => Promise.reject(new Error('Unknown API key.'))],
  ['its role has changed', () => Promise.resolve({ principal: { ...ADMIN, role: 'viewer' } as const })],
])('the stream of a reader ends when %s', async (_name, afterwards) => {
  jest.useFakeTimers();
  try {
    const gone = new AbortController();
    let identify: Parameters<typeof watchForRevocation>[1] = () =>
      Promise.resolve({ principal: { ...ADMIN } });
    const signal = watchForRevocation(ADMIN, () => identify(), gone.signal);
    await jest.advanceTimersByTimeAsync(60_000);
    expect(signal.aborted).toBe(false);
    identify = afterwards;
    await jest.advanceTimersByTimeAsync(60_000);
    expect(signal.aborted).toBe(true);
    gone.abort();
  } finally {
    jest.useRealTimers();
  }
});
