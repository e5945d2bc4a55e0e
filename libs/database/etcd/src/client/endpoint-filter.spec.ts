import { parseEndpoint } from './endpoint-address.ts';
import { EndpointFilter, isValidEndpointPattern, type NameResolver } from './endpoint-filter.ts';

describe('an endpoint filter', () => {
  it.each([
    ['*.shop.svc', 'etcd.shop.svc:2379', true],
    ['*.shop.svc', 'https://etcd-0.ETCD.shop.svc.:2379', true],
    ['*.shop.svc', 'shop.svc:2379', false],
    ['*.shop.svc', 'etcd.workshop.svc:2379', false],
    ['*.shop.svc', 'etcd.shop.svc.example.net:2379', false],
    ['*.shop-*.svc', 'etcd.shop-eu.svc:2379', true],
    ['*.shop-*.svc', 'etcd-0.shop-eu.bank.svc:2379', false],
    ['etcd.example.net:2379', 'etcd.example.net:2379', true],
    ['etcd.example.net:2379', 'etcd.example.net:2380', false],
    ['192.0.2.0/25', '192.0.2.127:2379', true],
    ['192.0.2.0/25', '192.0.2.128:2379', false],
    ['192.0.2.0/25', '192.0.2.1.example.net:2379', false],
    ['192.0.2.0/25:2379', '192.0.2.1:2380', false],
    ['2001:db8::/32', '[2001:DB8::1]:2379', true],
    ['[2001:db8::1]:2379', '[2001:db8:0::1]:2379', true],
    ['2001:db8::1', '[2001:db8::2]:2379', false],
    ['*', '192.0.2.1:2379', true],
    ['*:2379', 'etcd:2380', false],
  ])('with the pattern %s allows %s: %s', (pattern, endpoint, isAllowed) => {
    expect(new EndpointFilter([pattern]).allows(parseEndpoint(endpoint))).toBe(isAllowed);
  });

  it.each([
    '',
    '10.0.*.*',
    'etcd.*',
    '*a*.svc',
    '10.0.0.0/33',
    'https://etcd:2379',
    'etcd:0',
    'a b',
    '10.0.0',
  ])('rejects the pattern "%s"', (pattern) => {
    expect(isValidEndpointPattern(pattern)).toBe(false);
  });

  describe('for a Kubernetes Service', () => {
    const ADDRESS = '192.0.2.7';

    function resolve(resolvePtr: NameResolver['resolvePtr'], ...more: string[]): Promise<unknown> {
      const resolver = { lookup: () => Promise.resolve([{ address: ADDRESS, family: 4 }]), resolvePtr };
      const filter = new EndpointFilter(['*.shop.svc', ...more], resolver);
      const { lookup } = filter.requireAllowed(parseEndpoint('alias.shop.svc:2379'));
      return new Promise((done) => lookup!('alias.shop.svc', {}, (error, ip) => done(error ?? ip)));
    }
    const records =
      (...names: string[]) =>
      () =>
        Promise.resolve(names);
    const failing = (code: string) => () => Promise.reject(Object.assign(new Error(code), { code }));
    const OF_BANK = 'etcd-0.etcd.bank.svc.cluster.local';

    it('refuses an alias for a Service of another namespace', async () => {
      expect(await resolve(records(OF_BANK))).toMatchObject({ code: 'etcd.endpoint-not-allowed' });
    });

    it('accepts that alias when a pattern allows its destination', async () => {
      expect(await resolve(records(OF_BANK), '*.bank.svc')).toBe(ADDRESS);
      expect(await resolve(records(OF_BANK), '192.0.2.0/24')).toBe(ADDRESS);
    });

    it('accepts an address of the same namespace, and one without a reverse record', async () => {
      expect(await resolve(records(OF_BANK, 'etcd.shop.svc.example.internal'))).toBe(ADDRESS);
      expect(await resolve(failing('ENOTFOUND'))).toBe(ADDRESS);
    });

    it.each([
      ['192.0.2.7', '7.2.0.192.in-addr.arpa'],
      ['2001:db8::a:7', `7.0.0.0.a.${'0.'.repeat(19)}8.b.d.0.1.0.0.2.ip6.arpa`],
    ])('asks for the reverse record of %s', async (address, expected) => {
      const asked = await new Promise((onQuery) => {
        const filter = new EndpointFilter(['*.shop.svc'], {
          lookup: () => Promise.resolve([{ address, family: 0 }]),
          resolvePtr: (name) => {
            onQuery(name);
            return Promise.resolve([]);
          },
        });
        filter.requireAllowed(parseEndpoint('etcd.shop.svc:2379')).lookup!(
          'etcd.shop.svc',
          {},
          () => undefined,
        );
      });
      expect(asked).toBe(expected);
    });

    it('does not connect while the reverse lookup fails', async () => {
      expect(await resolve(failing('ETIMEOUT'))).toMatchObject({ code: 'etcd.unreachable', retryable: true });
    });
  });
});
