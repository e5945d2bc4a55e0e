/* Brings a database to the hosts and restores it beside their data. No host's etcd is touched. */
import { createWriteStream } from 'node:fs';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { importFile } from '@etcd-kloset/backup';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  computeExpectedHashKV,
  formatInitialCluster,
  parseInitialCluster,
  readAlarmsAndAuthState,
  restoreToFile,
  streamOpenedSnapshot,
  withPlaintextFolder,
} from '@etcd-kloset/restore';
import { planRevisionBump, planLeases, withNewClusterDefaults } from '@etcd-kloset/restore-plan';
import { type MemberCopy } from '../host/copy-member.ts';
import { type Journal, type NewClusterOptions, parseJournalPlan } from '../host/journal.ts';
import { createRecoveryPlan, serializePlan, type RecoveryPlan } from '../recovery-plan.ts';
import { runOnAll } from '../run-on-all.ts';
import { type Destination, receiveFile, sendFile } from '../ssh/transfer.ts';
import { chooseSourceMember } from './choose-source-member.ts';
import { type Participant, updateJournals } from './participants.ts';
import { openRestorePointOfPlan, getFixedChoices } from './restore-point.ts';
import { type Session } from './session.ts';
import { type TemporaryStorePlan } from './temporary-store.ts';

/**
 * The step `restore`. The journals are written only when every host has the data, so a failure before that leaves the
 * hosts as they were.
 *
 * @param openedSnapshot undefined if the plan was made after the store was inspected, as with `--from-member`
 */
export async function restoreSnapshotOnHosts(
  session: Session,
  participants: readonly Participant[],
  openedSnapshot: OpenedSnapshot | undefined,
): Promise<void> {
  const pendingParticipants = participants.filter(({ journal }) => !journal.done.includes('restore'));
  if (pendingParticipants.length === 0) return;
  const recoveryPlan = parseJournalPlan(pendingParticipants[0]!.journal);
  const snapshot = openedSnapshot ?? (await openSavedMemberData(session, recoveryPlan));
  const newClusterOptions = {
    token: recoveryPlan.token,
    members: formatInitialCluster(recoveryPlan.members),
    bumpRevision: recoveryPlan.bumpRevision,
  };
  let hashAndAlarmsPromise: Promise<Pick<Journal, 'expected' | 'alarms'>> | undefined;
  await restoreDatabaseFileOnHosts(
    session,
    pendingParticipants,
    'ready',
    newClusterOptions,
    async (destinations) => {
      await writeSnapshotFileToHosts(session, snapshot, destinations);
      // The expected hash and alarms are computed while the hosts run etcdutl.
      hashAndAlarmsPromise = predictHashAndAlarms(session, snapshot, recoveryPlan.bumpRevision);
      hashAndAlarmsPromise.catch(() => undefined);
    },
  );
  const expectedHashAndAlarms = await hashAndAlarmsPromise;
  await updateJournals(session, pendingParticipants, ({ done: completedSteps }) => ({
    ...expectedHashAndAlarms,
    done: [...completedSteps, 'restore'],
  }));
}

async function openSavedMemberData(session: Session, plan: RecoveryPlan): Promise<OpenedSnapshot> {
  const { snapshot, time } = await openRestorePointOfPlan(session, plan);
  if (plan.leaseAgeSeconds === undefined) return snapshot;
  const leasePlan = await planLeases(snapshot, time, getFixedChoices(plan), session.signal);
  leasePlan.warnings.forEach(session.report.warn);
  return leasePlan.snapshot;
}

/**
 * Calls `write` to put a database file on every host, and restores that file into a subfolder of etcd's data directory. A failure
 * removes what was prepared.
 */
export async function restoreDatabaseFileOnHosts(
  session: Session,
  participants: readonly Participant[],
  targetFolder: 'ready' | 'bumped',
  options: NewClusterOptions,
  write: (destinations: readonly Destination[]) => Promise<void>,
): Promise<void> {
  const discardPreparedData = ({ operations, journal }: Participant): Promise<void> =>
    operations.discardPrepared({ journal, kind: targetFolder });
  try {
    const destinations = await runOnAll(session, participants, async (participant) => {
      await discardPreparedData(participant);
      return {
        host: participant.operations,
        file: await participant.operations.placeDatabase(participant.journal),
      };
    });
    await write(destinations);
    await runOnAll(session, participants, ({ operations, journal }, at) =>
      // Only a file from the store ends with a checksum. The old data of an undo is a copy of a member's database.
      operations.restoreDatabase({
        journal,
        source: { file: destinations[at]!.file, hasChecksum: targetFolder === 'ready' },
        into: targetFolder,
        options,
      }),
    );
  } catch (error) {
    await Promise.allSettled(participants.map(discardPreparedData));
    throw error;
  }
}

export async function writeSnapshotFileToHosts(
  { isLocal, report, signal }: Session,
  snapshot: OpenedSnapshot,
  destinations: readonly Destination[],
): Promise<void> {
  if (isLocal) {
    // Ignore the restore's warnings, because the plan has already shown them.
    await restoreToFile(snapshot, destinations[0]!.file, { progress: report.progress, signal });
    return;
  }
  const stream = await streamOpenedSnapshot(() => Promise.resolve(snapshot), signal);
  const onProgress = (bytes: number): void =>
    report.progress({ stage: 'restore', bytes, expected: stream.size });
  await sendFile(stream.parts, destinations, { onProgress }).finally(() => stream.close());
}

/** Returns the hash and the alarms that etcd will have on the restored data. */
export async function predictHashAndAlarms(
  { report, signal }: Session,
  snapshot: OpenedSnapshot,
  bumpRevision: number,
): Promise<Pick<Journal, 'expected' | 'alarms'>> {
  const alarmTypes = [...new Set((await readAlarmsAndAuthState(snapshot)).alarms.map(({ alarm }) => alarm))];
  if (snapshot.summary.encoding !== 'opaque')
    return { alarms: alarmTypes, expected: await computeExpectedHashKV(snapshot, bumpRevision, signal) };
  report.warn('the restored etcd cannot be compared with the snapshot, because the snapshot is opaque');
  return { alarms: alarmTypes };
}

/**
 * The step `save`: stores the newest data of the stopped members as a snapshot, from which all members are then restored.
 *
 * @param temporaryStore set if the session's store is a temporary one
 */
export async function saveNewestMemberDataAsSnapshot(
  session: Session,
  participants: readonly Participant[],
  temporaryStore?: TemporaryStorePlan,
): Promise<void> {
  let recoveryPlanText = participants.find(({ journal }) => journal.plan !== undefined)?.journal.plan;
  if (recoveryPlanText === undefined) {
    const { operations, journal } = await chooseSourceMember(session, participants);
    const importCopy = (copy: MemberCopy): Promise<string> =>
      importMemberCopyAndBuildPlan(session, journal, copy, temporaryStore);
    try {
      const memberDataCopy = await operations.copyMember({ journal, data: 'current' });
      // The store's key stays on this machine, so the database of another host comes here to be stored.
      recoveryPlanText = session.isLocal
        ? await importCopy(memberDataCopy)
        : await withPlaintextFolder(async (folder) => {
            const localDatabasePath = path.join(folder, 'db');
            await pipeline(
              receiveFile(operations, memberDataCopy.file),
              createWriteStream(localDatabasePath, { mode: 0o600 }),
            );
            return importCopy({ ...memberDataCopy, file: localDatabasePath });
          });
    } finally {
      await operations.removeMemberCopy(journal).catch(() => undefined);
    }
  }
  const pendingParticipants = participants.filter(({ journal }) => !journal.done.includes('save'));
  await updateJournals(session, pendingParticipants, ({ done: completedSteps }) => ({
    plan: recoveryPlanText,
    done: [...completedSteps, 'save'],
  }));
}

/** Imports the copy as a snapshot. @returns the text of the recovery plan that restores it */
async function importMemberCopyAndBuildPlan(
  session: Session,
  { host, choices, members: initialClusterText }: Journal,
  { file, writtenAt, members }: MemberCopy,
  temporaryStore: TemporaryStorePlan | undefined,
): Promise<string> {
  const { report, signal } = session;
  const { store, ring, openSnapshot } = session.requireStore();
  const { cluster } = choices;
  const highestRevision = Math.max(choices.highestRevision ?? 0, temporaryStore?.highestRevision ?? 0);
  const { id } = await importFile({
    store,
    ring,
    cluster,
    file,
    time: new Date(writtenAt),
    skipHashCheck: true,
    labels: { 'recovered-from': host.name },
    ...(members !== undefined && { members }),
    progress: report.progress,
    note: report.note,
    warn: report.warn,
    signal,
  });
  if (temporaryStore === undefined) report.note(`stored the member's data as snapshot ${id}`);
  const snapshot = await openSnapshot(id, cluster, report.warn);
  const { bumpRevision, warnings } = await planRevisionBump(
    snapshot,
    withNewClusterDefaults({ seenRevision: highestRevision, bumpRevision: choices.bumpRevision }),
    signal,
  );
  warnings.forEach(report.warn);
  return serializePlan(
    createRecoveryPlan(
      { summary: snapshot.summary, bumpRevision, leaseAgeSeconds: choices.leaseAgeSeconds },
      host.name,
      { ...choices, store: store.id },
      parseInitialCluster(initialClusterText!),
    ),
  );
}
