import { hash } from 'node:crypto';
import { collectHostFiles, type EncryptedHostFiles, MAX_JOINED_HOST_FILES_BYTES } from '@etcd-kloset/backup';
import { type components } from '@etcd-kloset/client';
import { formatBytes, isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import { badAttachmentError } from '@etcd-kloset/snapshot-io';
import { CliError } from '../cli-error.ts';
import { type Environment } from '../options/resolve-options.ts';
import { type Report } from '../output/report.ts';
import { type KubeadmHost } from './inspect-kubeadm-host.ts';
import { type JoinApi } from './join-api.ts';
import { PortForwardAccess } from './port-forward-access.ts';

type CheckResult = components['schemas']['JoinCheckResult'];

interface RoundContext {
  readonly report: Pick<Report, 'warn'>;
  readonly environment: Environment;
  readonly signal: AbortSignal;
}

interface RoundResult extends Pick<CheckResult, 'obstacle'> {
  readonly outcome: 'registered' | 'updated' | 'unchanged';
  /** The connection is sent even without the host files, because a snapshot without them is better than none. */
  readonly hostFilesError?: KlosetError | undefined;
}

type HostFilesResult =
  | {
      readonly fingerprint: string;
      readonly warnings: readonly string[];
      readonly encrypted: EncryptedHostFiles;
      readonly error?: undefined;
    }
  | {
      readonly fingerprint?: undefined;
      readonly warnings?: undefined;
      readonly encrypted?: undefined;
      readonly error: KlosetError;
    };

const MAX_ATTEMPTS = 3;

/** The hosts of a cluster start at the same time, so a round is repeated if another host's change comes first. */
export async function runJoinRound(
  api: JoinApi,
  host: KubeadmHost,
  context: RoundContext,
): Promise<RoundResult> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await updateIfNeeded(api, host, context);
    } catch (error) {
      if (!(error instanceof CliError) || error.code !== 'join.conflict' || attempt >= MAX_ATTEMPTS)
        throw error;
    }
  }
}

async function updateIfNeeded(api: JoinApi, host: KubeadmHost, context: RoundContext): Promise<RoundResult> {
  const { identity, credentials, admin, apiServerUrl } = host;
  // This check must precede any change in Kubernetes, because the kubeconfig of a restored copy may lead to the original.
  const { needsUpdate, portForward, encryptionKey } = await api.check(identity);
  if (!needsUpdate) return { outcome: 'unchanged' };
  const hostFiles = await tryCollectHostFiles(host, encryptionKey);
  const { error: hostFilesError } = hostFiles;
  const access = portForward ? new PortForwardAccess(admin, context) : undefined;
  try {
    const accountUid = await access?.allowMembers(identity.members.map(({ name }) => name));
    const digest = hash(
      'sha256',
      JSON.stringify([
        credentials,
        hostFiles.fingerprint,
        accountUid && [accountUid, apiServerUrl, admin.ca],
      ]),
    ).slice(0, 32);
    const comparison = await api.check({ ...identity, digest, lacksHostFiles: hostFilesError !== undefined });
    if (!comparison.needsUpdate)
      return { outcome: 'unchanged', obstacle: comparison.obstacle, hostFilesError };
    hostFiles.warnings?.forEach(context.report.warn);
    const { isNew, obstacle } = await api.update({
      ...identity,
      digest,
      credentials,
      apiServer: access && { url: apiServerUrl, ca: admin.ca, ...(await access.issueToken()) },
      hostFiles: hostFiles.encrypted,
    });
    return { outcome: isNew ? 'registered' : 'updated', obstacle, hostFilesError };
  } finally {
    access?.close();
  }
}

async function tryCollectHostFiles(
  { root }: KubeadmHost,
  { store, clusterId, epoch, publicKey }: CheckResult['encryptionKey'],
): Promise<HostFilesResult> {
  try {
    const key = { store, epoch, dataPublicKey: () => Buffer.from(publicKey, 'base64') };
    const { fingerprint, warnings, encrypt } = await collectHostFiles('kubeadm', root, key, clusterId);
    const encrypted = encrypt();
    if (JSON.stringify(encrypted).length <= MAX_JOINED_HOST_FILES_BYTES)
      return { fingerprint, warnings, encrypted };
    const largestFiles = encrypted.files.toSorted((a, b) => b.base64.length - a.base64.length).slice(0, 3);
    throw badAttachmentError(
      `they need more than ${formatBytes(MAX_JOINED_HOST_FILES_BYTES)}; the largest are ${largestFiles.map(({ name }) => `/${name}`).join(', ')}`,
      'Move the files that no static pod needs to another folder.',
    );
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return { error };
  }
}
