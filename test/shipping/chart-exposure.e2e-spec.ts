import { describeWith, helmTemplate, provideTool } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { parseObjects } from './support/chart.ts';
import { type KubeObject } from './support/kube-object.ts';
import { validateObjects } from './support/kube-schemas.ts';
import { readPrintedValues } from './support/manual-values.ts';

const VALUES = readPrintedValues();
const ADMIN = { name: 'admin', role: 'admin', hash: '${ADMIN_KEY_HASH}' };
const TEAM = { name: 'shop', role: 'viewer', hash: `sha256:${'b'.repeat(64)}` };

async function render(changes: object = {}, api: object = {}): Promise<KubeObject[]> {
  const config = { ...VALUES.config, api: { ...VALUES.config.api, ...api } };
  return parseObjects(await helmTemplate({ ...VALUES, config, ...changes }));
}

async function renderRoute(changes: object, api: object = {}): Promise<KubeObject['spec']> {
  const routes = (await render(changes, api)).filter(({ kind }) => kind === 'HTTPRoute');
  expect(await validateObjects(routes)).toEqual([]);
  return routes[0]!.spec;
}

await describeWith(provideTool('helm'), 'the API of the chart', () => {
  it('has a route for its public address, without a timeout', async () => {
    expect(await renderRoute({})).toEqual({
      parentRefs: [{ name: 'public', namespace: 'gateway', port: 443 }],
      hostnames: ['backups.example.net'],
      rules: [
        {
          matches: [{ path: { type: 'PathPrefix', value: '/' } }],
          timeouts: { request: '0s' },
          backendRefs: [{ name: 'unnamed-api', port: 80 }],
        },
      ],
    });
  });

  it('is served below the path of its public address', async () => {
    expect(await renderRoute({}, { publicUrl: 'https://Tools.example.net:8443/kloset/' })).toMatchObject({
      parentRefs: [{ port: 8443 }],
      hostnames: ['tools.example.net'],
      rules: [
        {
          matches: [{ path: { value: '/kloset' } }],
          filters: [{ urlRewrite: { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: '/' } } }],
        },
      ],
    });
  });

  it.each(['https://10.0.0.9', 'https://[fd00::9]:8443'])('has no host name for %s', async (publicUrl) => {
    expect(await renderRoute({}, { publicUrl })).not.toHaveProperty('hostnames');
  });

  it('attaches the route only to the HTTPS port, unless an entry names its listener', async () => {
    const [unnamed, ...named] = [{ name: 'a' }, { name: 'b', sectionName: 'web' }, { name: 'c', port: 8443 }];
    const httpRoute = { enabled: true, parentRefs: [unnamed, ...named] };
    expect(await renderRoute({ httpRoute }, { publicUrl: 'https://[fd00::9]' })).toHaveProperty(
      'parentRefs',
      [{ name: 'a', port: 443 }, ...named],
    );
  });

  const renderIngress = (values: object): Promise<KubeObject[]> =>
    render({ ingress: { enabled: true, hosts: [{ host: 'backups.example.net' }], ...values } });

  it.each([{}, { tls: [{ hosts: ['other.example.net', '*.net'] }] }, { terminatesTlsElsewhere: null }])(
    'refuses an Ingress whose host has no TLS: %j',
    async (values) => {
      await expect(renderIngress(values)).rejects.toThrow('would serve backups.example.net without TLS');
    },
  );

  it.each([
    { tls: [{ hosts: ['backups.example.net'] }] },
    { tls: [{ hosts: ['other.example.net'] }, { hosts: ['*.example.net'] }] },
    { tls: [{ secretName: 'for-all-hosts' }] },
    { terminatesTlsElsewhere: true },
  ])('has an Ingress with %j', async (values) => {
    expect((await renderIngress(values)).map(({ kind }) => kind)).toContain('Ingress');
  });

  it('has a route without timeouts for a gateway that rejects them', async () => {
    const httpRoute = { enabled: true, parentRefs: [{ name: 'public' }], timeouts: null };
    expect(await renderRoute({ httpRoute })).not.toHaveProperty('rules.0.timeouts');
  });

  it.each([
    [{ httpRoute: { enabled: true } }, {}],
    [{}, { publicUrl: undefined }],
  ])('refuses a route without a Gateway or an address: %j', async (changes, api) => {
    await expect(render(changes, api)).rejects.toThrow('httpRoute needs');
  });

  it('tells the gateway that its port takes WebSockets', async () => {
    const service = (await render()).find(
      ({ kind, metadata }) => kind === 'Service' && metadata.name === 'unnamed-api',
    )!;
    expect(service.spec).toHaveProperty('ports.0.appProtocol', 'kubernetes.io/ws');
  });

  const labelled = { namespaceSelector: { matchLabels: { 'etcd-kloset/uses-api': 'true' } } };
  const gateway = { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'gateway' } } };
  const ports = [{ protocol: 'TCP', port: 8080 }];
  const ingress = { enabled: true, hosts: [{ host: 'backups.example.net' }], terminatesTlsElsewhere: true };

  // Cilium's gateway matches no peer, so only a rule without `from` admits it.
  it.each([
    ['any peer with a route', {}, [{ ports }]],
    ['any peer with an Ingress', { httpRoute: {}, ingress }, [{ ports }]],
    ['the labelled namespaces without either', { httpRoute: {} }, [{ ports, from: [labelled] }]],
    [
      'only apiUsers and the labelled namespaces',
      { networkPolicy: { apiUsers: [gateway] } },
      [{ ports, from: [labelled, gateway] }],
    ],
    ['no peer if apiUsers is empty', { networkPolicy: { apiUsers: [] } }, undefined],
  ])('admits %s', async (_, changes, rules) => {
    const policy = (await render(changes)).find(({ metadata }) => metadata.name === 'unnamed-to-api');
    expect(policy?.spec!['ingress']).toEqual(rules);
  });

  it.each([
    ["a team's key", [TEAM], [ADMIN, TEAM]],
    ['a copy of its entry', [TEAM, ADMIN], [TEAM, ADMIN]],
    ['its hash under another name', [{ ...ADMIN, name: 'root' }], [{ ...ADMIN, name: 'root' }]],
    ['another key named admin', [{ ...TEAM, name: 'admin' }], [{ ...TEAM, name: 'admin' }]],
    ['no key', [], []],
  ])('accepts the generated admin key as documented if the values list %s', async (_, keys, expected) => {
    const [file] = (await render({}, { keys })).flatMap(({ data }) => data?.['etcd-kloset.yaml'] ?? []);
    expect(parse(file!)).toHaveProperty('api.keys', expected);
  });

  it.each([
    [[{ ...TEAM, hash: 'ek_shop_secret' }], /The API key shop has no valid hash/],
    [[{ ...TEAM, hash: 'sha256:…' }], /The API key shop has no valid hash/],
    [[TEAM, TEAM], /Two API keys have the name shop/],
  ])('refuses the keys %j before they reach the cluster', async (keys, message) => {
    await expect(render({}, { keys })).rejects.toThrow(message);
  });

  it.each(['remoteStores', 'webhookSecrets'])('restarts when %s.data changes', async (section) => {
    const renderPod = async (secret: string): Promise<unknown> =>
      (await render({ [section]: { data: { secret } } })).find(
        ({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'unnamed-api',
      )!.spec;
    expect(await renderPod('new')).not.toEqual(await renderPod('old'));
  });
});
