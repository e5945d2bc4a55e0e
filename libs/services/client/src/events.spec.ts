import { events, type ReceivedEvent } from './events.ts';
import { ApiProblem } from './client.ts';

const cloudEvent = (id: string): object => ({ id, type: 'store.reachable', data: { store: 'main' } });
const line = (id: string): string =>
  `id: ${id}\nevent: store.reachable\ndata: ${JSON.stringify(cloudEvent(id))}\n\n`;

/**
 * Fakes an API that sends the given responses in order, each body in separate pieces, and records the
 * requests.
 */
function fakeApi(...answers: readonly (readonly string[] | Response | Error)[]) {
  const requests: Request[] = [];
  const left = [...answers];
  return {
    requests,
    fetch: (request: Request): Promise<Response> => {
      requests.push(request);
      const next = left.shift()!;
      if (next instanceof Error) return Promise.reject(next);
      if (next instanceof Response) return Promise.resolve(next);
      return Promise.resolve(
        new Response(ReadableStream.from(next.map((piece) => new TextEncoder().encode(piece)))),
      );
    },
  };
}

async function take(stream: AsyncIterable<ReceivedEvent>, count: number): Promise<string[]> {
  const ids: string[] = [];
  for await (const { id } of stream) if (ids.push(id) === count) break;
  return ids;
}

describe('the event stream', () => {
  it('reassembles events that arrive byte by byte', async () => {
    const bytes = `retry: 3000\n\n: still here\n\n${line('1-0')}${line('2-0')}`;
    const { fetch, requests } = fakeApi(bytes.match(/[^]/g)!);
    const stream = events(
      { url: 'https://api/', key: 'k', fetch },
      { types: ['store.reachable'], cluster: 'a b' },
    );
    expect(await take(stream, 2)).toEqual(['1-0', '2-0']);
    expect(requests[0]!.url).toBe('https://api/v1/events?type=store.reachable&cluster=a+b');
    expect(requests[0]!.headers.get('authorization')).toBe('Bearer k');
    expect(requests[0]!.headers.has('last-event-id')).toBe(false);
  });

  it('reads a stream whose line endings a proxy has changed', async () => {
    const { fetch } = fakeApi([`${line('1-0')}${line('2-0')}`.replaceAll('\n', '\r\n')]);
    expect(await take(events({ url: 'https://api', key: 'k', fetch }), 2)).toEqual(['1-0', '2-0']);
  });

  it('resumes from the position that the server sent, even if no event has arrived yet', async () => {
    const { fetch, requests } = fakeApi(
      ['retry: 3000\n\n', 'id: 3-0\n\n'],
      [': still here\nid: 4-0\n\n'],
      [line('5-0')],
    );
    expect(await take(events({ url: 'https://api', key: 'k', fetch }), 1)).toEqual(['5-0']);
    expect(requests.map(({ headers }) => headers.get('last-event-id'))).toEqual([null, '3-0', '4-0']);
  });

  it('resumes after a lost connection, and reports losses and gaps', async () => {
    const lost: unknown[] = [];
    const gaps: unknown[] = [];
    const { fetch, requests } = fakeApi(
      [line('1-0'), 'id: 2-0\nevent: store.rea'],
      new Error('no route'),
      new Response(null, { status: 503 }),
      ['event: gap\ndata: {"after":"1-0"}\n\n', line('5-0')],
    );
    const stream = events(
      { url: 'https://api', key: 'k', fetch },
      { after: '0-1', onLost: (error) => lost.push(error), onGap: (gap) => gaps.push(gap) },
    );
    expect(await take(stream, 2)).toEqual(['1-0', '5-0']);
    expect(requests.map(({ headers }) => headers.get('last-event-id'))).toEqual(['0-1', '1-0', '1-0', '1-0']);
    expect(lost.map((error) => (error as Error).message)).toEqual([
      'no route',
      expect.stringContaining('503') as string,
    ]);
    expect(gaps).toEqual([{ after: '1-0' }]);
  });

  it('throws on a permanent error', async () => {
    const problem = { code: 'auth.unauthenticated', detail: 'The API key is unknown.' };
    const { fetch } = fakeApi(Response.json(problem, { status: 401 }));
    const stream = take(events({ url: 'https://api', key: 'k', fetch }), 1);
    await expect(stream).rejects.toThrow(ApiProblem);
  });

  it('ends when the signal aborts, even while it waits to reconnect', async () => {
    const controller = new AbortController();
    const { fetch } = fakeApi(new Error('no route'));
    const options = { signal: controller.signal, onLost: () => controller.abort() };
    expect(await take(events({ url: 'https://api', key: 'k', fetch }, options), 1)).toEqual([]);
  });
});
