/* Finds out, before anything is changed, whether the API servers will be able to read the restored Secrets. */
import { decodeText, formatNameList } from '@etcd-kloset/errors';
import { listSecretReadProblems } from '@etcd-kloset/inspect';
import { type AttachedFile } from '@etcd-kloset/restore';
import { isKubernetesSnapshot, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { RecoverError } from '../errors.ts';
import { runOnAll } from '../run-on-all.ts';
import { type PlannedApiServer } from './api-server-hosts.ts';
import { type Host } from './hosts.ts';
import { isPlanOnly } from './phases.ts';
import { type Recovery } from './recovery-phases.ts';
import { type Session } from './session.ts';

/** A host whose API server will read the restored data. */
interface SecretReader extends Pick<Host, 'name' | 'operations'> {
  /** The path of the EncryptionConfiguration that it will have after the recovery. */
  readonly encryptionConfig: string | undefined;
  /** The attached files that the recovery gives it. */
  readonly missing: readonly AttachedFile[];
}

/** Runs {@link checkEncryption} for a new recovery from a backup. */
export async function checkEncryptionOfRecovery(
  session: Session,
  { participants, attachedFiles, point, isResumed }: Recovery,
  apiServers: readonly PlannedApiServer[],
): Promise<string[]> {
  if (point === undefined || isResumed) return [];
  const readers = apiServers.map((host): SecretReader => ({
    ...host,
    encryptionConfig: host.pods.apiServer.encryptionConfig,
  }));
  for (const participant of participants) {
    const { journal } = participant;
    const apiServer =
      journal.replacedFiles === undefined || journal.newHost !== undefined
        ? journal.host.apiServer
        : (await attachedFiles.readHostFiles('earlier'))?.controlPlane?.apiServer;
    if (apiServer === undefined) continue;
    const { missing } = await attachedFiles.compareWithHost(participant, journal);
    readers.push({ ...participant, encryptionConfig: apiServer.encryptionConfig, missing });
  }
  return checkEncryption(session, point.snapshot, readers);
}

/**
 * @returns the warnings for the plan
 * @throws RecoverError `recover.unreadable-secrets`
 */
export async function checkEncryption(
  session: Session,
  snapshot: OpenedSnapshot,
  readers: readonly SecretReader[],
): Promise<string[]> {
  const { options, signal } = session;
  const { summary } = snapshot;
  if (!isKubernetesSnapshot(summary)) return [];
  if (readers.length === 0 && (summary.kubernetes?.encrypted.length ?? 0) > 0)
    return [
      "it is unknown whether the API servers can read the backup's encrypted Secrets, because none runs on these hosts. Name their hosts with --api-servers",
    ];
  const configs = await runOnAll(session, readers, readEncryptionConfig);
  const warnings: string[] = [];
  const failures: string[] = [];
  for (const [config, group] of Map.groupBy(readers, (_, index) => configs[index])) {
    const subject = `the API server on ${formatNameList(group.map(({ name }) => name))}`;
    const means =
      config === undefined ? 'without an EncryptionConfiguration' : `with ${group[0]!.encryptionConfig!}`;
    for (const { answer, reason } of await listSecretReadProblems(snapshot, config, signal)) {
      if (answer === 'no') failures.push(`${subject} cannot read the backup's Secrets ${means}: ${reason}`);
      else
        warnings.push(`it is unknown whether ${subject} can read the backup's Secrets ${means}: ${reason}`);
    }
  }
  if (failures.length === 0 || isPlanOnly(session) || options.acceptDataLoss === true)
    return [...failures, ...warnings];
  throw new RecoverError('recover.unreadable-secrets', failures.join('; '), {
    advice:
      "Nothing was changed. Add the keys to the hosts' EncryptionConfiguration, and run this command again. " +
      '`restore SNAPSHOT --attachments DIR` writes the copy that a backup has. To restore the data although these Secrets are unreadable, add --accept-data-loss.',
  });
}

async function readEncryptionConfig({
  operations,
  encryptionConfig,
  missing,
}: SecretReader): Promise<string | undefined> {
  if (encryptionConfig === undefined) return undefined;
  const attachedFile = missing.find(({ name }) => `/${name}` === encryptionConfig);
  return attachedFile === undefined ? operations.readText(encryptionConfig) : decodeText(attachedFile.bytes);
}
