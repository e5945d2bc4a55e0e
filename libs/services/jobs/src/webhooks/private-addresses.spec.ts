import { type LookupAddress } from 'node:dns';
import { isIP, Socket, type TcpNetConnectOpts } from 'node:net';
import { jest } from '@jest/globals';
import { makeEvent } from '../events/cloud-event.ts';
import { type Delivered, deliver } from './deliver.ts';

/** The addresses that a real socket would have connected to. */
let connections: string[];

/** Replaces `Socket.connect`. It resolves the host as Node does, and then fails without opening a connection. */
function connectNowhere(this: Socket, normalizedArguments: unknown): Socket {
  const [{ host = '', lookup }] = normalizedArguments as [TcpNetConnectOpts];
  const fail = (error: Error | null, addresses: string | LookupAddress[]): void => {
    connections.push(...(Array.isArray(addresses) ? addresses.map(({ address }) => address) : [addresses]));
    this.destroy(error ?? new Error('The test opens no connections.'));
  };
  if (isIP(host) === 0 && lookup !== undefined) lookup(host, { all: true }, fail);
  else setImmediate(fail, null, host);
  return Object.assign(this, { connecting: true });
}

beforeEach(() => {
  connections = [];
  jest.spyOn(Socket.prototype, 'connect').mockImplementation(connectNowhere);
});
afterEach(() => jest.restoreAllMocks());

/** @param addresses the answer of the resolver, for any name */
function deliverTo(host: string, addresses: readonly string[], allowPrivate = false): Promise<Delivered> {
  const webhook = { name: 'pager', url: `http://${host}/`, secrets: ['secret'], allowPrivate };
  const resolve = () => Promise.resolve(addresses.map((address) => ({ address, family: isIP(address) })));
  return deliver(webhook, makeEvent('store.reachable', { store: 'main' }), { resolve });
}

const FORBIDDEN = {
  code: 'webhook.forbidden-address',
  retryable: false,
  advice: expect.stringContaining('allowPrivate') as string,
};

describe('a delivery to a webhook that may not reach private addresses', () => {
  it.each([
    '127.0.0.1',
    'localhost',
    '[::1]',
    '[::ffff:127.0.0.1]',
    '[::ffff:7f00:1]',
    '[::]',
    '0.0.0.0',
    '0',
    '2130706433',
    '0x7f000001',
    '017700000001',
    '127.1',
    '0x7f.1',
    'LOCALHOST',
    'localhost.',
    '127.0.0.1.',
    '%6c%6f%63alhost',
    '①②⑦.0.0.1',
    '[64:ff9b::7f00:1]',
  ])('is forbidden for http://%s/ without connecting', async (host) => {
    await expect(deliverTo(host, ['127.0.0.1'])).rejects.toMatchObject(FORBIDDEN);
    expect(connections).toEqual([]);
  });

  it.each([
    ['a private address', ['10.1.2.3']],
    ['a cloud metadata address', ['169.254.169.254']],
    ['a public and a private address', ['8.8.8.8', '127.0.0.1']],
    ['a mapped address', ['::ffff:127.0.0.1']],
    ['unique local addresses', ['fd00::1']],
  ])('is forbidden without connecting if the name resolves to %s', async (_what, addresses) => {
    await expect(deliverTo('hooks.example', addresses)).rejects.toMatchObject(FORBIDDEN);
    expect(connections).toEqual([]);
  });
});

it.each(['hooks.example', '127.0.0.1'])(
  'a delivery to %s tries to connect if private addresses are allowed',
  async (host) => {
    await expect(deliverTo(host, ['127.0.0.1'], true)).rejects.toMatchObject({ code: 'webhook.unreachable' });
    expect(connections).toEqual(['127.0.0.1']);
  },
);
