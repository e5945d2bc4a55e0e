import { etcdOptions } from '../options/shared-options.ts';
import { resolveOptions, type Source } from '../options/resolve-options.ts';
import { type Report } from '../output/report.ts';
import { buildEtcdConnectionSettings } from './etcd-connection.ts';

type Options = Parameters<typeof buildEtcdConnectionSettings>[0]['options'];

const none: Options = {
  endpoints: ['127.0.0.1:2379'],
  cacert: undefined,
  cert: undefined,
  key: undefined,
  tlsServerName: undefined,
  insecureSkipTlsVerify: undefined,
  insecureTransport: undefined,
  user: undefined,
  password: undefined,
  passwordFile: undefined,
  dialTimeout: undefined,
  commandTimeout: undefined,
  hashTimeout: undefined,
  stallTimeout: undefined,
  onlyEndpoints: undefined,
};

function connection(typed: Partial<Options>, environment: Partial<Options> = {}) {
  const sourceOf = (name: string): Source =>
    name in typed ? 'command line' : name in environment ? 'environment' : 'default';
  return buildEtcdConnectionSettings({
    options: { ...none, ...environment, ...typed },
    sourceOf,
    report: {} as Report,
    environment: {},
  });
}

describe('variables of etcdctl', () => {
  async function connectWith(environment: Record<string, string>) {
    const warnings: string[] = [];
    const { values, sourceOf } = resolveOptions(
      etcdOptions,
      { getOptionValue: () => undefined },
      environment,
    );
    const report = { warn: (sentence: string) => void warnings.push(sentence) } as Report;
    return {
      ...(await buildEtcdConnectionSettings({ options: values, sourceOf, report, environment })),
      warnings,
    };
  }

  it.each(['ETCDCTL_ENDPOINTS', 'ETCDCTL_ENDPOINT', 'ETCDCTL_PEERS'])(
    '%s selects the cluster',
    async (name) => {
      expect(await connectWith({ [name]: 'a:1,b:2' })).toMatchObject({
        endpoints: ['a:1', 'b:2'],
        warnings: [],
      });
    },
  );

  it('ETCDCTL_DISCOVERY_SRV is refused by name, or reported as ignored when endpoints are given', async () => {
    const discovery = { ETCDCTL_DISCOVERY_SRV: 'example.com' };
    await expect(connectWith(discovery)).rejects.toThrow('ETCDCTL_DISCOVERY_SRV is set');
    const { warnings } = await connectWith({ ...discovery, ETCDCTL_ENDPOINTS: 'a:1' });
    expect(warnings).toEqual([expect.stringContaining('ETCDCTL_DISCOVERY_SRV is ignored')]);
  });

  it.each([
    ['ETCDCTL_CA_FILE', 'set ETCDCTL_CACERT instead'],
    ['ETCDCTL_USERNAME', 'set ETCDCTL_USER instead'],
    ['ETCDCTL_AUTH_JWT_TOKEN', 'ETCDCTL_AUTH_JWT_TOKEN is ignored'],
    ['ETCDCTL_ENDPIONTS', 'ETCDCTL_ENDPIONTS is ignored'],
  ])('%s causes a warning that does not show its value', async (name, expectedMessage) => {
    const { warnings } = await connectWith({ [name]: 'secret' });
    expect(warnings).toEqual([expect.stringContaining(expectedMessage)]);
    expect(warnings.join()).not.toContain('secret');
  });

  it('cause no warning when they do not matter, or when their replacement is set too', async () => {
    const usual = {
      ETCDCTL_API: '3',
      ETCDCTL_CA_FILE: 'ca',
      ETCDCTL_CACERT: 'ca',
      ETCDCTL_INSECURE_TRANSPORT: 'F',
    };
    expect((await connectWith(usual)).warnings).toEqual([]);
  });
});

describe('buildEtcdConnectionSettings', () => {
  it('uses TLS only if a TLS option is given', async () => {
    await expect(connection({})).resolves.toMatchObject({ tls: undefined, auth: undefined });
    await expect(connection({ cacert: 'ca.crt' })).resolves.toMatchObject({ tls: { caFile: 'ca.crt' } });
    await expect(connection({ insecureSkipTlsVerify: true })).resolves.toMatchObject({
      tls: { insecureSkipVerify: true },
    });
    await expect(connection({ insecureTransport: false })).resolves.toHaveProperty('tls.caFile', undefined);
    await expect(connection({ insecureTransport: true })).resolves.toMatchObject({ tls: undefined });
  });

  it('takes the password from --user or from its own option', async () => {
    await expect(connection({ user: 'root:a:b' })).resolves.toMatchObject({
      auth: { user: 'root', password: 'a:b' },
    });
    await expect(connection({ user: 'root' }, { password: 'p' })).resolves.toMatchObject({
      auth: { user: 'root', password: 'p' },
    });
    await expect(connection({ user: 'root:typed' }, { password: 'p' })).resolves.toMatchObject({
      auth: { password: 'typed' },
    });
  });

  it.each([
    [{ cert: 'c' }, '--cert is given without --key'],
    [{ key: 'k' }, '--key is given without --cert'],
    [{ user: 'root' }, 'no password for the user "root"'],
    [{ user: ':p' }, '--user has no name'],
    [{ password: 'p' }, 'without --user'],
    [{ user: 'root:p', password: 'q' }, 'more than one way'],
    [{ endpoints: [] }, '--endpoints is empty'],
    [{ endpoints: ['10.0.0.1'] }, 'names no port'],
  ])('refuses %j', async (typed, reason) => {
    await expect(connection(typed)).rejects.toThrow(reason);
  });

  it('ignores a password in the environment if no user is given', async () => {
    await expect(connection({}, { password: 'p' })).resolves.toMatchObject({ auth: undefined });
  });
});
