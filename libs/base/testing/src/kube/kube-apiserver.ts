import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type Certificates, makeCertificates } from '../etcd/certificates.ts';
import { reserveFreePorts } from '../free-ports.ts';
import { ServerProcess } from '../server-process.ts';
import { KubeClient } from './kube-client.ts';

export interface KubeApiserverOptions {
  /** The client URLs of its etcd. */
  readonly etcd: readonly string[];
  /** The key prefix. Default: `/registry`. */
  readonly etcdPrefix?: string;
  /** By default, Secrets are stored unencrypted. */
  readonly encryption?: KubeEncryption;
  /** By default, new certificates are generated. */
  readonly certificates?: Certificates;
  /**
   * The path of kube-controller-manager. If it is given, it runs next to the API server and creates pods,
   * service accounts and tokens.
   */
  readonly controllers?: string;
  /** Further flags, such as `--feature-gates=…` or `--runtime-config=…`. */
  readonly flags?: readonly string[];
}

/** The encryption at rest for Secrets. */
interface KubeEncryption {
  readonly provider: 'aescbc' | 'secretbox';
  /** 32 bytes in Base64. */
  readonly secret: string;
}

/**
 * Runs a standalone kube-apiserver on 127.0.0.1. No pods run. Unless `controllers` is set, only its built-in
 * controllers are active, such as those for custom resource definitions.
 */
export class KubeApiserver {
  readonly client: KubeClient;
  readonly url: string;
  readonly adminToken: string;
  /** The path of a kubeconfig file for this server. */
  readonly kubeconfig: string;
  readonly #processes: ServerProcess[];

  private constructor(
    process: ServerProcess,
    client: KubeClient,
    kubeconfigPath: string,
    url: string,
    adminToken: string,
  ) {
    this.url = url;
    this.adminToken = adminToken;
    this.#processes = [process];
    this.client = client;
    this.kubeconfig = kubeconfigPath;
  }

  /** Starts the server and waits until it is ready. `program` is the result of `requireKubeApiserver`. */
  static async start(program: string, options: KubeApiserverOptions): Promise<KubeApiserver> {
    const apiserverProcess = new ServerProcess('kube-apiserver');
    const certificates =
      options.certificates ?? (await makeCertificates(path.join(apiserverProcess.folder, 'certificates')));
    const [port] = (await reserveFreePorts(1)) as [number];
    const adminToken = randomBytes(16).toString('hex');
    const url = `https://127.0.0.1:${port}`;
    const client = new KubeClient({
      url,
      ca: await readFile(certificates.ca),
      token: adminToken,
    });
    await apiserverProcess.launch(
      program,
      [
        ...['--bind-address=127.0.0.1', '--advertise-address=127.0.0.1', `--secure-port=${port}`],
        ...['--etcd-servers', options.etcd.join(',')],
        ...(options.etcdPrefix === undefined ? [] : ['--etcd-prefix', options.etcdPrefix]),
        ...(await writeTokenFileAndGetFlags(apiserverProcess.folder, certificates, adminToken)),
        ...(await writeEncryptionFileAndGetFlags(apiserverProcess.folder, options.encryption)),
        '--authorization-mode=RBAC',
        '--service-cluster-ip-range=10.96.0.0/16',
        // Kubernetes rejects a loopback address as the endpoint of a Service.
        '--endpoint-reconciler-type=none',
        // Without the controller manager, no service accounts exist, and this plugin would reject pods.
        ...(options.controllers === undefined ? ['--disable-admission-plugins=ServiceAccount'] : []),
        ...(options.flags ?? []),
      ],
      () => client.isReady(),
    );
    const kubeconfigPath = path.join(apiserverProcess.folder, 'kubeconfig.json');
    await writeFile(kubeconfigPath, buildKubeconfig(url, certificates.ca, adminToken), {
      mode: 0o600,
    });
    const server = new KubeApiserver(apiserverProcess, client, kubeconfigPath, url, adminToken);
    if (options.controllers !== undefined) await server.#startControllers(options.controllers, certificates);
    return server;
  }

  async #startControllers(program: string, { ca, server: serverCertificate }: Certificates): Promise<void> {
    const controllerManagerProcess = new ServerProcess('kube-controller-manager');
    this.#processes.unshift(controllerManagerProcess);
    await controllerManagerProcess.launch(
      program,
      [
        ...['--kubeconfig', this.kubeconfig, '--leader-elect=false', '--secure-port=0'],
        ...['--service-account-private-key-file', serverCertificate.key, '--root-ca-file', ca],
      ],
      // The controller manager is ready once it has created the default service account.
      () =>
        this.client.get('/api/v1/namespaces/default/serviceaccounts/default').then(
          () => true,
          () => false,
        ),
    );
  }

  /**
   * Kills the processes and removes their folders. A graceful shutdown would wait a minute for open watches.
   */
  async stop(): Promise<void> {
    for (const process of this.#processes) await process.stop();
  }
}

/**
 * Returns the flags for the server certificate and for a single administrator who authenticates with a token.
 */
async function writeTokenFileAndGetFlags(
  folder: string,
  { server: serverCertificate }: Certificates,
  token: string,
): Promise<readonly string[]> {
  const tokenFile = path.join(folder, 'tokens.csv');
  await writeFile(tokenFile, `${token},admin,admin,system:masters\n`, { mode: 0o600 });
  return [
    ...[
      '--tls-cert-file',
      serverCertificate.cert,
      '--tls-private-key-file',
      serverCertificate.key,
      '--token-auth-file',
      tokenFile,
    ],
    // The server also needs a key for signing service account tokens. Any key works.
    ...['--service-account-issuer=https://kubernetes.default.svc'],
    ...[
      '--service-account-key-file',
      serverCertificate.key,
      '--service-account-signing-key-file',
      serverCertificate.key,
    ],
  ];
}

function buildKubeconfig(server: string, ca: string, token: string): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server, 'certificate-authority': ca } }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
  });
}

async function writeEncryptionFileAndGetFlags(
  folder: string,
  encryption: KubeEncryption | undefined,
): Promise<readonly string[]> {
  if (encryption === undefined) return [];
  const { provider, secret: base64EncryptionKey } = encryption;
  const encryptionConfigPath = path.join(folder, 'encryption.json');
  const configuration = {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources: [
      {
        resources: ['secrets'],
        providers: [{ [provider]: { keys: [{ name: 'key1', secret: base64EncryptionKey }] } }],
      },
    ],
  };
  await writeFile(encryptionConfigPath, JSON.stringify(configuration), { mode: 0o600 });
  return ['--encryption-provider-config', encryptionConfigPath];
}
