import { mkdtemp, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { pollUntil } from '@etcd-kloset/timing';
import { DISK_TMPDIR } from '../disk-tmpdir.ts';
import { reserveFreePorts } from '../free-ports.ts';
import { type Reaper, startReaper } from '../reaper.ts';
import { run, type RunResult } from '../run.ts';
import { type EtcdTools, type EtcdVersion, requireEtcd } from '../tools/require-tools.ts';
import { createUsersAndEnableAuth, type EtcdUser, ROOT } from './authentication.ts';
import {
  type CertificateFiles,
  type CertificateOptions,
  type Certificates,
  makeCertificates,
} from './certificates.ts';
import { EtcdClient, type EtcdClientOptions } from './etcd-client.ts';
import { EtcdMember, withoutEtcdVariables } from './etcd-member.ts';

/** A generous timeout that is reached only if something is wrong. */
const LIMIT_MS = 60_000;
const POLL_MS = 20;

export interface EtcdClusterOptions extends CertificateOptions {
  /** Default: 3.5. */
  readonly version?: EtcdVersion;
  /** The number of voting members. Default: 1. */
  readonly members?: number;
  /**
   * The number of learners, which join after the voters have started. etcd allows only one by default.
   * Default: 0.
   */
  readonly learners?: number;
  /**
   * With `server`, clients verify the server's certificate. With `mutual`, the server also verifies theirs.
   * Peer traffic is never encrypted. Default: no TLS.
   */
  readonly tls?: 'server' | 'mutual';
  /** The certificate that the servers present. Default: `server`. */
  readonly serverCertificate?: 'server' | 'wrongHost' | 'stranger';
  /** Turns authentication on, with the users {@link ROOT} and READER. Default: false. */
  readonly auth?: boolean;
  /**
   * Additional flags for every member, such as `--snapshot-count=1000` or `--quota-backend-bytes=20000000`.
   */
  readonly flags?: readonly string[];
  /**
   * Whether members call fsync on every write. Without it they are much faster, and `kill` still loses no
   * data. Default: false.
   */
  readonly fsync?: boolean;
}

export interface EtcdctlOptions {
  /** Index in `members` of the one to talk to. Default: all of them. */
  readonly member?: number;
  readonly input?: string | Uint8Array;
  /** The user, if authentication is enabled. Default: {@link ROOT}. With `null`, no credentials are sent. */
  readonly user?: EtcdUser | null;
}

export interface ClientOptions {
  /** The user, if authentication is enabled. Default: {@link ROOT}. With `null`, no credentials are sent. */
  readonly user?: EtcdUser | null;
}

/** A real etcd cluster on 127.0.0.1 in a temporary folder. */
export class EtcdCluster {
  readonly tools: EtcdTools;
  readonly folder: string;
  /** Voters first, then learners, in the order in which they joined. */
  readonly members: EtcdMember[] = [];
  /** Set only if TLS is enabled. */
  readonly certificates: Certificates | undefined;
  /** The client certificate that {@link etcdctl} and {@link createClient} present. Its CN is `root`. */
  readonly clientCertificate: CertificateFiles | undefined;
  readonly #options: EtcdClusterOptions;
  readonly #reaper: Reaper;
  readonly #clients: EtcdClient[] = [];
  #isAuthEnabled = false;

  private constructor(
    etcdPrograms: EtcdTools,
    folder: string,
    options: EtcdClusterOptions,
    certificates: Certificates | undefined,
    clientCertificate: CertificateFiles | undefined,
  ) {
    this.tools = etcdPrograms;
    this.folder = folder;
    this.certificates = certificates;
    this.clientCertificate = clientCertificate;
    this.#options = options;
    this.#reaper = startReaper(folder);
  }

  /** Starts a new cluster and waits until every member is healthy. The caller must call `stop`. */
  static async start(options: EtcdClusterOptions = {}): Promise<EtcdCluster> {
    const etcdPrograms = await requireEtcd(options.version);
    const folder = await mkdtemp(path.join(DISK_TMPDIR, 'etcd-kloset-cluster-'));
    const certificates =
      options.tls === undefined
        ? undefined
        : await makeCertificates(path.join(folder, 'certificates'), options);
    const clientCertificate = options.tls === 'mutual' ? await certificates!.client('root') : undefined;
    const cluster = new EtcdCluster(etcdPrograms, folder, options, certificates, clientCertificate);
    try {
      await cluster.#bootstrap();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** The client URLs of all members, including stopped ones. */
  get endpoints(): string[] {
    return this.members.map((member) => member.endpoint);
  }

  /** Runs `etcdctl` with the endpoints and credentials of the cluster. */
  etcdctl(args: readonly string[], options: EtcdctlOptions = {}): Promise<RunResult> {
    const endpoints =
      options.member === undefined ? this.endpoints : [this.members[options.member]!.endpoint];
    const user = this.#resolveUser(options.user);
    return run(
      this.tools.etcdctl,
      [
        ...['--endpoints', endpoints.join(',')],
        ...[`--dial-timeout=${LIMIT_MS}ms`, `--command-timeout=${LIMIT_MS}ms`],
        ...(this.certificates === undefined ? [] : ['--cacert', this.certificates.ca]),
        ...(this.clientCertificate === undefined
          ? []
          : ['--cert', this.clientCertificate.cert, '--key', this.clientCertificate.key]),
        ...(user === undefined ? [] : ['--user', `${user.name}:${user.password}`]),
        ...args,
      ],
      { input: options.input, env: { ...withoutEtcdVariables(process.env), ETCDCTL_API: '3' } },
    );
  }

  /** A client of one member that is closed together with the cluster. */
  async createClient(memberIndex = 0, options: ClientOptions = {}): Promise<EtcdClient> {
    const client = new EtcdClient(this.members[memberIndex]!.address, {
      credentials: await this.#readTlsCredentials(),
      user: this.#resolveUser(options.user),
    });
    this.#clients.push(client);
    return client;
  }

  /**
   * Returns the leader's index in `members`, waiting for an election if necessary. Returns undefined if no
   * leader is elected in time.
   */
  async waitForLeaderIndex(): Promise<number | undefined> {
    const clients = await Promise.all(this.members.map((_, index) => this.createClient(index)));
    const findLeaderIndex = async (): Promise<number | undefined> => {
      for (const [index, member] of this.members.entries()) {
        if (!member.running) continue;
        const status = await clients[index]!.status();
        if (status.leader === status.memberId) return index;
      }
      return undefined;
    };
    return pollUntil(findLeaderIndex, {
      intervalMs: POLL_MS,
      timeoutMs: LIMIT_MS,
      onTimeout: () => undefined,
    });
  }

  /** Adds a learner, starts it and waits until it serves clients. */
  async addLearner(): Promise<EtcdMember> {
    const learner = await this.#newMember(`learner-${this.members.length + 1}`);
    const member = this.members.findIndex(({ running }) => running);
    const { stdout } = await this.etcdctl(
      ['member', 'add', learner.name, '--learner', `--peer-urls=${learner.peerUrl}`],
      { member },
    );
    this.members.push(learner);
    // etcd's own list omits the members that a test has removed.
    const initialCluster = /ETCD_INITIAL_CLUSTER="(.*)"/.exec(stdout)![1]!;
    await learner.start({
      until: 'serving',
      extraFlags: buildInitialClusterFlags(initialCluster, 'existing'),
    });
    await this.#waitForMemberNames(member);
    return learner;
  }

  /** Kills all members, closes all clients and removes the folder. It is safe to call this twice. */
  async stop(): Promise<void> {
    for (const client of this.#clients.splice(0)) client.close();
    await Promise.all(this.members.map((member) => member.kill()));
    await rm(this.folder, { recursive: true, force: true });
    this.#reaper.cancelCleanup();
  }

  async #bootstrap(): Promise<void> {
    const {
      members: voterCount = 1,
      learners: learnerCount = 0,
      auth: shouldEnableAuth = false,
    } = this.#options;
    for (let index = 1; index <= voterCount; index++)
      this.members.push(await this.#newMember(`member-${index}`));
    const initialClusterFlags = buildInitialClusterFlags(
      this.members.map((member) => `${member.name}=${member.peerUrl}`).join(','),
      'new',
    );
    await Promise.all(
      this.members.map((member) => member.start({ until: 'healthy', extraFlags: initialClusterFlags })),
    );
    if (voterCount > 1) await this.#waitForMemberNames();
    for (let learnerIndex = 0; learnerIndex < learnerCount; learnerIndex++) await this.addLearner();
    if (!shouldEnableAuth) return;
    await createUsersAndEnableAuth((args) => this.etcdctl(args, { member: 0 }));
    this.#isAuthEnabled = true;
  }

  /** Waits until every member has published its name, which happens after it starts serving clients. */
  async #waitForMemberNames(member = 0): Promise<void> {
    const listMembers = () => this.etcdctl(['member', 'list'], { member });
    await pollUntil(async () => !(await listMembers()).stdout.includes(', unstarted, '), {
      intervalMs: POLL_MS,
    });
  }

  async #newMember(name: string): Promise<EtcdMember> {
    const [clientPort, peerPort, metricsPort] = await reserveFreePorts(3);
    return new EtcdMember({
      name,
      program: this.tools.etcd,
      folder: this.folder,
      ports: { client: clientPort!, peer: peerPort!, metrics: metricsPort! },
      scheme: this.#options.tls === undefined ? 'http' : 'https',
      flags: [
        ...this.#buildServerTlsFlags(),
        // Otherwise no member can be added during the first five seconds.
        '--strict-reconfig-check=false',
        ...(this.#options.fsync === true ? [] : ['--unsafe-no-fsync']),
        // A busy machine can stall the leader for seconds. That must not trigger an election.
        '--election-timeout=3000',
        // This cuts a password check from 60 ms to 1 ms.
        ...(this.#options.auth === true ? ['--bcrypt-cost=4'] : []),
        ...(this.#options.flags ?? []),
      ],
      reaper: this.#reaper,
    });
  }

  #buildServerTlsFlags(): string[] {
    if (this.certificates === undefined) return [];
    const { serverCertificate: serverCertificateKind = 'server', tls: tlsMode } = this.#options;
    const serverCertificateFiles =
      serverCertificateKind === 'stranger'
        ? this.certificates.stranger.server
        : this.certificates[serverCertificateKind];
    return [
      ...['--cert-file', serverCertificateFiles.cert, '--key-file', serverCertificateFiles.key],
      ...(tlsMode === 'mutual' ? ['--client-cert-auth', '--trusted-ca-file', this.certificates.ca] : []),
    ];
  }

  async #readTlsCredentials(): Promise<EtcdClientOptions['credentials']> {
    if (this.certificates === undefined) return undefined;
    const clientCertificate = this.clientCertificate;
    return {
      // The gRPC library needs the whole chain, up to a self-signed certificate.
      rootCertificate: Buffer.concat([
        await readFile(this.certificates.ca),
        await readFile(this.certificates.root),
      ]),
      privateKey: clientCertificate && (await readFile(clientCertificate.key)),
      certChain: clientCertificate && (await readFile(clientCertificate.cert)),
    };
  }

  #resolveUser(user: EtcdUser | null | undefined): EtcdUser | undefined {
    if (!this.#isAuthEnabled || user === null) return undefined;
    return user ?? ROOT;
  }
}

function buildInitialClusterFlags(initialCluster: string, state: 'new' | 'existing'): string[] {
  return ['--initial-cluster', initialCluster, '--initial-cluster-state', state];
}
