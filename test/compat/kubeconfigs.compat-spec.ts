/* One suite of kubeconfigs for kubectl, `revert` and the controller. kubectl decides which result is right. */
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Duplex } from 'node:stream';
import { findKubeconfig, KubeClient } from '@etcd-kloset/controller/testing';
import { connectToCluster } from '@etcd-kloset/revert/connect';
import {
  describeWith,
  EtcdCluster,
  KubeApiserver,
  makeCertificates,
  provideTool,
  requireEtcd,
  requireKubeApiserver,
  run,
} from '@etcd-kloset/testing';

const WHO_AM_I = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
const REVIEW = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
const PLUGIN_API = 'client.authentication.k8s.io/v1';

interface Variant {
  readonly cluster?: object;
  readonly user?: object;
  readonly environment?: Record<string, string>;
  /** Returns the texts of the files in KUBECONFIG. */
  readonly edit?: (text: string) => string[];
}

const tools = Promise.all([requireKubeApiserver(), provideTool('kubectl'), requireEtcd()]);

await describeWith(tools, 'a kubeconfig', ([apiserver, { programs }]) => {
  let [folder, token] = ['', ''];
  let etcd: EtcdCluster;
  let kube: KubeApiserver;
  let certificates: Awaited<ReturnType<typeof makeCertificates>>;
  const ports = { api: 0, proxy: 0, socks: 0, gateway: 0 };
  const servers: Server[] = [];
  const gatewayAgents: string[] = [];
  const at = (name: string): string => path.join(folder, name);

  async function listen(server: Server): Promise<number> {
    servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }

  /** Both proxies lead every tunnel to the API server, whose name only they know. */
  function joinWithApiServer(client: Duplex): void {
    const server = connect(ports.api, '127.0.0.1');
    for (const socket of [client, server]) socket.on('error', () => undefined);
    client.pipe(server).pipe(client);
  }

  function answerSocks(client: Socket): void {
    client.once('data', () => {
      client.write(Buffer.from([5, 0]));
      client.once('data', () => {
        client.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
        joinWithApiServer(client);
      });
    });
  }

  /** It needs no credentials, like `kubectl proxy`, and accepts only every third request of each client. */
  function answerAsGateway({ headers }: IncomingMessage, response: ServerResponse): void {
    gatewayAgents.push(headers['user-agent']!);
    const status = [200, 503, 429][
      gatewayAgents.filter((each) => each === headers['user-agent']).length % 3
    ]!;
    response.writeHead(status, { 'content-type': 'application/json', 'retry-after': '0' });
    response.end(
      JSON.stringify({ ...REVIEW, status: { userInfo: { username: headers.authorization ?? 'gateway' } } }),
    );
  }

  /** The API server's certificate comes from an intermediate CA, as under a company's root. */
  async function issueIntermediateChain(): Promise<{ cert: string; key: string }> {
    const issue = (name: string, issuer: readonly string[], extension: string): Promise<unknown> =>
      run('openssl', [
        ...'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2'.split(' '),
        ...['-subj', `/CN=${name}`, '-keyout', at(`${name}.key`), '-out', at(`${name}.crt`)],
        ...['-CA', issuer[0]!, '-CAkey', issuer[1]!, '-addext', extension],
      ]);
    const root = [certificates.ca, certificates.ca.replace(/crt$/, 'key')];
    for (const name of ['intermediate', 'sibling'])
      await issue(name, root, 'basicConstraints=critical,CA:TRUE');
    await issue('api', [at('intermediate.crt'), at('intermediate.key')], 'subjectAltName=DNS:api.invalid');
    return { cert: at('api.crt'), key: at('api.key') };
  }

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-kubeconfigs-'));
    [etcd, certificates] = await Promise.all([EtcdCluster.start(), makeCertificates(at('pki'))]);
    const { cert, key } = await issueIntermediateChain();
    kube = await KubeApiserver.start(apiserver, {
      etcd: etcd.endpoints,
      certificates,
      flags: [`--client-ca-file=${certificates.ca}`, `--tls-sni-cert-key=${cert},${key}:api.invalid`],
    });
    const { users, clusters } = JSON.parse(await readFile(kube.kubeconfig, 'utf8')) as {
      users: [{ user: { token: string } }];
      clusters: [{ cluster: { server: string } }];
    };
    token = users[0].user.token;
    ports.api = Number(new URL(clusters[0].cluster.server).port);
    const proxy = createHttpServer().on('connect', (_, client: Duplex) => {
      client.write('HTTP/1.1 200 OK\r\n\r\n');
      joinWithApiServer(client);
    });
    ports.proxy = await listen(proxy);
    ports.socks = await listen(createServer(answerSocks));
    ports.gateway = await listen(createHttpServer(answerAsGateway));
    const client = await certificates.client('ann');
    const writePlugin = (name: string, status: object, condition = 'true'): Promise<void> =>
      writeFile(
        at(`bin/${name}`),
        `#!/bin/sh\n${condition} && printf %s '${JSON.stringify({ apiVersion: PLUGIN_API, kind: 'ExecCredential', status })}'\n`,
        { mode: 0o700 },
      );
    await mkdir(at('bin'));
    await writePlugin(
      'token',
      { token },
      `echo "$KUBERNETES_EXEC_INFO$1$TEAM" | tr -d '\\n' | grep -q '"audience":"prod".*ab$'`,
    );
    await writePlugin('certificate', {
      clientCertificateData: await readFile(client.cert, 'utf8'),
      clientKeyData: await readFile(client.key, 'utf8'),
    });
    await writeFile(at('token'), `${token}\n`);
  });
  afterAll(async () => {
    for (const server of servers) server.close();
    await kube.stop();
    await etcd.stop();
    await rm(folder, { recursive: true });
  });

  /** Returns the user as whom each of the three clients is authenticated, or its error. */
  async function identify({
    cluster,
    user = { token },
    environment: variables,
    edit,
  }: Variant): Promise<unknown[]> {
    const text = Object.entries({
      clusters: [
        {
          name: 'c',
          cluster: {
            server: `https://127.0.0.1:${ports.api}`,
            'certificate-authority': 'pki/ca.crt',
            ...cluster,
          },
        },
      ],
      users: [{ name: 'u', user }],
      contexts: [{ name: 'prod', context: { cluster: 'c', user: 'u' } }],
      'current-context': 'prod',
    })
      .map(([name, value]) => `${name}: ${JSON.stringify(value)}\n`)
      .join('');
    const texts = edit?.(text) ?? [text];
    for (const [index, each] of texts.entries()) await writeFile(at(`config-${index}`), each);
    const kubeconfig = texts.map((_, index) => at(`config-${index}`)).join(path.delimiter);
    const environment = { PATH: '/usr/bin:/bin', HOME: folder, KUBECONFIG: kubeconfig, ...variables };
    const api = connectToCluster({
      kubeconfig,
      context: undefined,
      environment,
      signal: new AbortController().signal,
    });
    const controller = new KubeClient(findKubeconfig(kubeconfig), [], environment);
    const answers = await Promise.allSettled([
      run(programs['kubectl']!, ['auth', 'whoami', '-o', 'json'], {
        env: environment,
      }).then(({ stdout }) => JSON.parse(stdout) as unknown),
      api.request('POST', WHO_AM_I, REVIEW),
      controller.create(WHO_AM_I, REVIEW),
    ]);
    api.close();
    await controller.close();
    return answers.map((answer): unknown =>
      answer.status === 'rejected'
        ? answer.reason
        : (answer.value as { status: { userInfo: unknown } }).status.userInfo,
    );
  }

  const behindProxy = (): object => ({
    server: `https://api.invalid:${ports.api}`,
    'certificate-authority': 'intermediate.crt',
  });
  const exec = (name: string, more: object = {}): object => ({
    exec: { apiVersion: PLUGIN_API, command: `./bin/${name}`, interactiveMode: 'Never', ...more },
  });

  it.each<[string, string, () => Variant]>([
    ['a token and a relative CA file', 'admin', () => ({})],
    [
      'an unused context without a cluster',
      'admin',
      () => ({ edit: (text) => [text.replace('contexts: [', 'contexts: [{"name":"typo","context":{}},')] }),
    ],
    ['an empty file beside it', 'admin', () => ({ edit: (text) => ['', text] })],
    [
      'a final document marker and a repeated key',
      'admin',
      () => ({ edit: (text) => [`current-context: old\n${text}---\n`] }),
    ],
    [
      'a later file that defines its user again',
      'admin',
      () => ({ edit: (text) => [text, 'users: [{name: u, user: {token: wrong}}]\n'] }),
    ],
    ['a token file', 'admin', () => ({ user: { tokenFile: 'token' } })],
    [
      'a client certificate',
      'ann',
      () => ({ user: { 'client-certificate': 'pki/client-ann.crt', 'client-key': 'pki/client-ann.key' } }),
    ],
    [
      'no verification',
      'admin',
      () => ({ cluster: { 'certificate-authority': '', 'insecure-skip-tls-verify': true } }),
    ],
    [
      'a CA that the machine trusts',
      'admin',
      () => ({ cluster: { 'certificate-authority': '' }, environment: { SSL_CERT_FILE: certificates.ca } }),
    ],
    [
      'an intermediate CA and a server name',
      'admin',
      () => ({ cluster: { 'certificate-authority': 'intermediate.crt', 'tls-server-name': 'api.invalid' } }),
    ],
    [
      'HTTPS_PROXY',
      'admin',
      () => ({ cluster: behindProxy(), environment: { HTTPS_PROXY: `http://127.0.0.1:${ports.proxy}` } }),
    ],
    [
      'a proxy URL',
      'admin',
      () => ({
        cluster: { ...behindProxy(), 'proxy-url': `http://127.0.0.1:${ports.proxy}` },
        environment: { NO_PROXY: '*' },
      }),
    ],
    [
      'a SOCKS proxy',
      'admin',
      () => ({ cluster: { ...behindProxy(), 'proxy-url': `socks5://127.0.0.1:${ports.socks}` } }),
    ],
    [
      'a plugin that needs arguments, variables and the cluster',
      'admin',
      () => ({
        cluster: {
          extensions: [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'prod' } }],
        },
        user: exec('token', { args: ['a'], env: [{ name: 'TEAM', value: 'b' }], provideClusterInfo: true }),
      }),
    ],
    ['a plugin that returns a certificate', 'ann', () => ({ user: exec('certificate') })],
    [
      'impersonation',
      'bob',
      () => ({
        user: {
          token,
          as: 'bob',
          'as-uid': '7',
          'as-groups': ['a', 'b'],
          'as-user-extra': { 'example.com/reason': ['incident'] },
        },
      }),
    ],
    [
      'plain HTTP to a gateway that asks for retries',
      'gateway',
      () => ({ cluster: { server: `http://127.0.0.1:${ports.gateway}`, 'certificate-authority': '' } }),
    ],
  ])('with %s works in kubectl, revert and the controller', async (_, username, buildVariant) => {
    const [ofKubectl, ...ours] = await identify(buildVariant());
    expect(ofKubectl).toMatchObject({ username });
    expect(ours).toEqual([ofKubectl, ofKubectl]);
  });

  it.each<[string, RegExp, () => Variant]>([
    [
      'another CA of the same root',
      /is unreachable: .*certificate/,
      () => ({ cluster: { 'certificate-authority': 'sibling.crt', 'tls-server-name': 'api.invalid' } }),
    ],
    [
      'a server name that the certificate lacks',
      /is unreachable: .*other\.invalid/,
      () => ({ cluster: { 'tls-server-name': 'other.invalid' } }),
    ],
    [
      'a missing plugin',
      /bin\/none cannot be run.*Install it/,
      () => ({ user: exec('none', { installHint: 'Install it.' }) }),
    ],
    ['a failing plugin', /bin\/token failed/, () => ({ user: exec('token') })],
  ])(
    'with %s fails in all three, without advice to recover the cluster',
    async (_, message, buildVariant) => {
      const [ofKubectl, ...ours] = await identify(buildVariant());
      expect(ofKubectl).toBeInstanceOf(Error);
      for (const error of ours)
        expect(error).toMatchObject({
          message: expect.stringMatching(message) as string,
          advice: expect.stringMatching(/^(?!.*recover).*kubectl get --raw/) as string,
        });
    },
  );

  it("carries the controller's watches too", async () => {
    const controller = new KubeClient(findKubeconfig(kube.kubeconfig), [], {});
    const collection = '/api/v1/namespaces/default/configmaps';
    const { metadata } = await kube.client.list(collection);
    const [event, end] = [Promise.withResolvers<unknown>(), Promise.withResolvers<unknown>()];
    const watch = await controller.watch(
      collection,
      { resourceVersion: metadata.resourceVersion },
      (type, object: unknown) => event.resolve({ type, object }),
      end.resolve,
    );
    await controller.create(collection, { metadata: { name: 'watched' } });
    expect(await Promise.race([event.promise, end.promise])).toMatchObject({
      type: 'ADDED',
      object: { metadata: { name: 'watched' } },
    });
    watch.abort();
    expect(await end.promise).toMatchObject({ name: 'AbortError' });
    await controller.close();
  });
});
