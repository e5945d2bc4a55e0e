/* k3s, RKE2, OpenShift and Talos restore etcd with their own commands. `recover` provides the snapshot file, and prints their procedure. */
import { mkdir, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { formatBytes, formatCountWithNoun, formatShellCommand, suggestCommand } from '@etcd-kloset/errors';
import { DISTRIBUTIONS, type Handover, resolveHostPath } from '@etcd-kloset/hosts';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  describeEndedLeases,
  readAttachments,
  removeTree,
  requireNotOpaqueForBump,
  requireOutputDoesNotExist,
  restoreToFile,
  buildStaticPodArchive,
  withOpenFolder,
} from '@etcd-kloset/restore';
import { formatRestorePoint, type RestorePlan } from '@etcd-kloset/restore-plan';
import { findHighestMemberRevision } from '../diagnosis/member-revisions.ts';
import { RecoverError } from '../errors.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { checkEncryption } from './check-encryption.ts';
import { type Host } from './hosts.ts';
import { confirmPlan, formatPhases, type Phase, runPhases } from './phases.ts';
import { type RequestedSource } from './plan-recovery.ts';
import { planRestoreForRecovery } from './restore-point.ts';
import { type Session } from './session.ts';
import { recordRecovery } from './record-recovery.ts';

type DistributionHost = Host & { readonly member: RecoverableMember };

export function hasDistributionRestoreCommand(host: Host): host is DistributionHost {
  return host.member !== undefined && DISTRIBUTIONS[host.member.kind].ownRestore !== undefined;
}

/** @param host undefined for Talos, whose procedure starts from a file on the operator's machine */
export async function prepareDistributionRestore(
  session: Session,
  host: DistributionHost | undefined,
  request: RequestedSource,
): Promise<0> {
  const { options, report } = session;
  const distribution = host?.member.kind ?? options.distribution!;
  if (request.point === undefined) {
    throw new RecoverError(
      'recover.nothing-there',
      `${distribution} has its own command to recover from a member`,
      {
        advice: 'Omit --from-member. The printed procedure includes that command.',
      },
    );
  }
  if (options.restoreManifests === true) {
    throw new RecoverError(
      'recover.no-manifests',
      `--restore-manifests works only with kubeadm, not with ${distribution}`,
      {
        advice: "Omit it, and follow the distribution's own procedure for a rollback.",
      },
    );
  }
  const highestMemberRevision =
    host === undefined
      ? 0
      : findHighestMemberRevision(await host.operations.inspectMember({ member: host.member }));
  const restorePlan = await planRestoreForRecovery(session, request.point, {
    seenRevision: highestMemberRevision,
    bumpRevision: options.bumpRevision,
    // With SSH, the operator writes the file with `restore`, which keeps all leases.
    ...(host !== undefined && !session.isLocal && { endsLeases: false }),
  });
  const { summary } = restorePlan.snapshot;
  // The revision bump is written into the snapshot file, because only OpenShift 4.18 and later adds one itself. A
  // second bump is harmless.
  if (restorePlan.bumpRevision > 0) requireNotOpaqueForBump(summary);
  const procedure = await DISTRIBUTIONS[distribution].ownRestore!.buildProcedure({
    snapshot: summary,
    member: host?.member ?? { peerUrls: [] },
    hostHasFile: host && ((file) => host.operations.hasFile(file)),
  });
  restorePlan.notes.forEach(report.note);
  restorePlan.warnings.forEach(report.warn);
  const { missing: missingFiles = [], lines: fileComparisonLines = [] } =
    (host && session.isLocal
      ? await request.attachedFiles.compareWithHost(host, { host: host.member })
      : undefined) ?? {};
  if (host !== undefined && procedure.restoresEncryptionConfig !== true) {
    const reader = {
      ...host,
      encryptionConfig: host.member.apiServer?.encryptionConfig,
      missing: missingFiles,
    };
    (await checkEncryption(session, restorePlan.snapshot, [reader])).forEach(report.warn);
  }
  const restorePointLine = `Restore point: ${formatRestorePoint(restorePlan)}.`;
  const recoverFromMemberLines =
    procedure.withoutBackup.length === 0
      ? []
      : [
          `If a member's data is intact, it is newer than any backup. To recover from it:\n\n${formatCommands(procedure.withoutBackup)}\n`,
        ];
  const jsonOutput = {
    snapshot: summary.id,
    cluster: summary.cluster,
    bumpRevision: restorePlan.bumpRevision,
    needs: procedure.needs,
    withoutBackup: procedure.withoutBackup,
  };
  const neededFileNotes = procedure.needs.map(
    (requirement) => `The restore also needs ${requirement.path}: ${requirement.what}.`,
  );

  if (host !== undefined && !session.isLocal) {
    const followUpSteps = [
      buildCopySnapshotInstruction(session, host, restorePlan, procedure),
      ...procedure.commands,
    ];
    // --json: with --ssh, for a distribution with its own restore procedure
    report.answer({ ...jsonOutput, distribution: host.member.kind, next: followUpSteps }, () =>
      [
        `${host.name} runs ${distribution}, which restores etcd with its own commands. Nothing has been restored yet.`,
        ...recoverFromMemberLines,
        `${restorePointLine} To restore it (${procedure.source}):`,
        formatCommands(followUpSteps),
        ...neededFileNotes,
      ].join('\n\n'),
    );
    return 0;
  }
  const toLocalPath = (file: string): string =>
    host === undefined
      ? path.resolve(file)
      : resolveHostPath({ root: path.resolve(options.hostRoot ?? '/') }, file).here;
  const snapshotFilePath = path.join(toLocalPath(procedure.folder), procedure.file);
  // The snapshot file is written last. It never overwrites a file, so an interrupted run can be repeated only while it does not exist.
  await requireOutputDoesNotExist(snapshotFilePath);
  const phases: Phase[] = [
    ...(missingFiles.length === 0
      ? []
      : [
          {
            description: `restore ${formatCountWithNoun(missingFiles.length, 'attached file')} that this host lacks`,
            execute: () => host!.operations.restoreFiles(missingFiles),
          },
        ]),
    {
      description: `write the snapshot to ${snapshotFilePath}${restorePlan.bumpRevision === 0 ? '' : `, with its revision bumped by ${restorePlan.bumpRevision}`}`,
      execute: async () => {
        await mkdir(path.dirname(snapshotFilePath), { recursive: true, mode: 0o700 });
        if (procedure.staticPodArchive !== undefined)
          await writeStaticPodArchive(session, restorePlan.snapshot, toLocalPath(procedure.staticPodArchive));
        const { size } = await restoreToFile(restorePlan.snapshot, snapshotFilePath, {
          progress: report.progress,
          signal: session.signal,
          bumpRevision: restorePlan.bumpRevision,
        });
        report.note(`wrote ${formatBytes(size)}`);
      },
    },
  ];
  await confirmPlan(
    session,
    [
      ...recoverFromMemberLines,
      restorePointLine,
      ...describeEndedLeases(restorePlan.leases),
      ...fileComparisonLines,
      formatPhases(session, phases),
    ].join('\n'),
  );
  await recordRecovery(session, summary.cluster, {
    detail: `snapshot file for ${distribution}`,
    snapshot: summary.id,
    revision: summary.revision,
  });
  await runPhases(session, phases);
  // --json: without --ssh, for a distribution with its own restore procedure
  report.answer({ ...jsonOutput, file: snapshotFilePath, next: procedure.commands }, () =>
    [
      `wrote snapshot ${summary.id} to ${snapshotFilePath}`,
      ...neededFileNotes,
      `Next steps (from ${procedure.source}):`,
      formatCommands(procedure.commands),
    ].join('\n\n'),
  );
  return 0;
}

function buildCopySnapshotInstruction(
  { storeOptions }: Session,
  { name }: Host,
  point: RestorePlan,
  { folder, file }: Handover & { folder: string; file: string },
): Handover['commands'][number] {
  const { snapshot, revision, bumpRevision } = point;
  const { id, cluster } = snapshot.summary;
  const remoteInstallCommand = `sudo install -D -m 600 /dev/stdin ${formatShellCommand([`${folder}/${file}`])}`;
  return {
    title: 'Copy the snapshot',
    on: 'elsewhere',
    where: 'this machine',
    why: `Write the snapshot file, and copy it to ${name}, where the restore takes place.`,
    command: [
      suggestCommand('restore', [id], { revision, ...storeOptions, cluster, bumpRevision, output: file }),
      `${formatShellCommand(['ssh', name, remoteInstallCommand])} < ${file} && rm ${file}`,
    ].join('\n  '),
  };
}

function formatCommands(commands: Handover['commands']): string {
  return commands.map(({ where, why, command }) => `  # ${where}: ${why}\n  ${command}`).join('\n\n');
}

/**
 * Writes the archive of static pods that OpenShift's restore script needs, from the files of `--attach-preset
 * openshift`.
 */
async function writeStaticPodArchive(
  { report, signal }: Session,
  snapshot: OpenedSnapshot,
  file: string,
): Promise<void> {
  const archive = await buildStaticPodArchive(await readAttachments(snapshot, signal));
  if (archive === undefined) {
    report.warn(
      `the snapshot has no static pods attached, so you must copy ${file} from a backup that OpenShift made`,
    );
    return;
  }
  // The archive is renamed into place, so that a partial file is never mistaken for a complete one. The
  // parent folder belongs to the user `core`, so the folder is opened without following links.
  await withOpenFolder(path.dirname(file), async (openFolderPath) => {
    const temporaryFile = path.join(openFolderPath, `${path.basename(file)}.new`);
    await removeTree(temporaryFile);
    await writeFile(temporaryFile, archive, { mode: 0o600, flag: 'wx' });
    await rename(temporaryFile, path.join(openFolderPath, path.basename(file)));
  });
}
