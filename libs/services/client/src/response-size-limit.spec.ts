import { ApiProblem, bodyOf, createClient, type KlosetClient } from './client.ts';
import { events } from './events.ts';

const MIB = 1024 * 1024;

/** Fakes an API that answers every request with an endless body, and counts the bytes that were read. */
function endless(text: string, status = 200): { fetch: () => Promise<Response>; read: () => number } {
  const block = new TextEncoder().encode(text.repeat(Math.ceil(MIB / text.length)));
  let bytes = 0;
  return {
    read: () => bytes,
    fetch: () => {
      const body = new ReadableStream<Uint8Array>({
        pull(controller) {
          bytes += block.length;
          // Stop eventually, so that a failing test does not exhaust memory.
          if (bytes > 400 * MIB) controller.close();
          else controller.enqueue(block);
        },
      });
      return Promise.resolve(new Response(body, { status }));
    },
  };
}

const createTestClient = ({ fetch }: { fetch: () => Promise<Response> }): KlosetClient =>
  createClient({ url: 'https://api', key: 'k', fetch });

describe('the response size limit', () => {
  it.each([
    [200, 64],
    [503, 1],
  ])('stops reading a response with status %i after %i MiB', async (status, mib) => {
    const api = endless(' ', status);
    const call = bodyOf(createTestClient(api).GET('/v1/stores'));
    await expect(call).rejects.toThrow(ApiProblem);
    await expect(call).rejects.toMatchObject({
      status,
      code: undefined,
      message: `The response is larger than ${mib} MiB, so it cannot be from the API.`,
    });
    expect(api.read()).toBeLessThan((mib + 4) * MIB);
  });

  it('accepts the empty body that browsers provide for a 204 response', async () => {
    const empty = new Response(null, { status: 204 });
    Object.defineProperty(empty, 'body', { value: new ReadableStream() });
    const api = createTestClient({ fetch: () => Promise.resolve(empty) });
    await expect(bodyOf(api.DELETE('/v1/session'))).resolves.toBeUndefined();
  });

  it('does not apply when the caller asks for a stream', async () => {
    const api = endless(' ');
    const parameters = { params: { path: { snapshot: 'x' } }, parseAs: 'stream' } as const;
    const body = await bodyOf(createTestClient(api).GET('/v1/snapshots/{snapshot}/download', parameters));
    let bytes = 0;
    for await (const part of body as unknown as AsyncIterable<Uint8Array>) {
      bytes += part.length;
      if (bytes > 100 * MIB) break;
    }
    expect(bytes).toBeGreaterThan(100 * MIB);
  });

  it('ends the event stream if one event or an error response is too large', async () => {
    for (const [api, mib] of [
      [endless('data: x'), 1],
      [endless('x', 403), 1],
    ] as const) {
      const first = events({ url: 'https://api', key: 'k', fetch: api.fetch }).next();
      await expect(first).rejects.toThrow(ApiProblem);
      expect(api.read()).toBeLessThan((mib + 4) * MIB);
    }
  });
});
