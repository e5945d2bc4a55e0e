import { mkdir, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { resolveHostPath, existsOnHost } from '@etcd-kloset/hosts';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import {
  defaultCommandBump,
  findRevisionToExceed,
  type Handover,
  buildDistributionProcedure,
  withOpenFolder,
  listBumpWarnings,
  readAttachments,
  removeTree,
  requireBumpable,
  restoreToFile,
  staticPodArchive,
} from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { type ExitCode, type Invocation } from '../commands/command.ts';
import { type recoverOptions } from '../commands/recover.ts';
import { formatBytes, plural } from '../output/format.ts';
import { confirmPlan, formatSteps } from '../recover/confirmation.ts';
import { warnAboutRestoredState } from '../recover/choose-source.ts';
import { type RecoveryContext } from '../recover/journal.ts';
import { readHostMemberData, type RecoverableMember } from '../recover/member-folders.ts';
import { planAttachmentRestore, restoreAttachedFiles } from '../recover/restore-attachments.ts';

/** Whether the distribution restores etcd with its own command. */
export function hasOwnRestoreCommand({ kind }: RecoverableMember): boolean {
  return kind === 'k3s' || kind === 'rke2' || kind === 'openshift';
}

/**
 * For a distribution with its own restore command: writes the files that the command needs, and prints the
 * procedure.
 */
export async function handOverToDistribution(
  invocation: Invocation<typeof recoverOptions>,
  context: RecoveryContext,
  member: RecoverableMember | 'talos',
  snapshot: OpenedSnapshot | undefined,
): Promise<ExitCode> {
  const { options, report } = invocation;
  if (snapshot === undefined || options.fromMember === true) {
    throw new CliError(
      'recover.nothing-there',
      'this distribution has its own command to recover from a member',
      {
        advice: 'Omit --from-member. The printed procedure includes that command.',
      },
    );
  }
  const data = member === 'talos' ? undefined : await readHostMemberData(context.files, member);
  const highestRevision = Math.max(
    await findRevisionToExceed(snapshot, options, context.signal),
    typeof data === 'object' ? data.revision : 0,
  );
  const bumpRevision = options.bumpRevision ?? defaultCommandBump(snapshot, highestRevision);
  listBumpWarnings(snapshot.summary, options, highestRevision).forEach(report.warn);
  if (bumpRevision > 0) requireBumpable(snapshot.summary);
  const { way, file, lines, steps } = await planHandover(context, member, snapshot, bumpRevision);
  if (way.withoutBackup.length > 0) {
    report.explain(
      `If a member's data is still readable, it is newer than any backup. To recover from it:\n\n${formatHandoverCommands(way.withoutBackup)}\n`,
    );
  }
  await warnAboutRestoredState('snapshot', snapshot, undefined, report);
  await confirmPlan(invocation, [...lines, formatSteps(steps)].join('\n'));
  for (const [at, { what, act }] of steps.entries()) {
    report.note(`step ${at + 1} of ${steps.length}: ${what}`);
    await act();
  }
  const { summary } = snapshot;
  // --json: without --ssh, for a distribution with its own restore procedure
  report.answer(
    {
      snapshot: summary.id,
      cluster: summary.cluster,
      file,
      bumpRevision,
      needs: way.needs,
      next: way.commands,
      withoutBackup: way.withoutBackup,
    },
    () =>
      [
        `wrote snapshot ${summary.id} to ${file}`,
        ...(way.needs.length === 0
          ? []
          : [
              '',
              'The restore also needs these files:',
              ...way.needs.map(({ path, what }) => `  ${path}: ${what}`),
            ]),
        '',
        `Next steps (from ${way.source}):`,
        '',
        formatHandoverCommands(way.commands),
      ].join('\n'),
  );
  return 0;
}

export function formatHandoverCommands(commands: Handover['commands']): string {
  return commands.map(({ where, why, command }) => `  # ${where}: ${why}\n  ${command}`).join('\n\n');
}

/** The prepared handover to a distribution's own restore command. */
interface HandoverPlan {
  readonly way: Handover;
  /** The path of the snapshot file, as this process sees it. */
  readonly file: string;
  /** Notes about the attached files, shown before the confirmation. */
  readonly lines: readonly string[];
  readonly steps: readonly { readonly what: string; readonly act: () => Promise<void> }[];
}

/**
 * Plans the steps that write the snapshot file where k3s, RKE2, OpenShift or Talos expects it. The file
 * contains the revision bump, because only OpenShift 4.18 and later adds one itself. A second bump is
 * harmless.
 */
async function planHandover(
  context: RecoveryContext,
  member: RecoverableMember | 'talos',
  snapshot: OpenedSnapshot,
  bumpRevision: number,
): Promise<HandoverPlan> {
  const { files, report, signal } = context;
  const procedure = (await buildDistributionProcedure(member, snapshot.summary, (file) =>
    existsOnHost(files, file),
  ))!;
  const folder =
    member === 'talos' ? path.resolve(procedure.folder) : resolveHostPath(files, procedure.folder).here;
  const file = path.join(folder, procedure.file);
  const back =
    member === 'talos'
      ? { files: [], lines: [] }
      : await planAttachmentRestore(context, snapshot, member.name);
  // The snapshot file is written last. It never overwrites a file, so an interrupted handover can be repeated
  // only while it does not exist yet.
  const steps: HandoverPlan['steps'] = [
    ...(back.files.length === 0
      ? []
      : [
          {
            what: `restore ${plural(back.files.length, 'attached file')} that this host lacks`,
            act: async () => restoreAttachedFiles(context, back, undefined),
          },
        ]),
    {
      what: `write the snapshot to ${file}${bumpRevision === 0 ? '' : `, with its revision bumped by ${bumpRevision}`}`,
      act: async () => {
        await mkdir(folder, { recursive: true, mode: 0o700 });
        if (member !== 'talos' && member.kind === 'openshift') {
          await writeStaticPods(context, snapshot, resolveHostPath(files, procedure.needs[0]!.path).here);
        }
        const { size } = await restoreToFile(snapshot, file, { ...report, signal, bumpRevision });
        report.note(`wrote ${formatBytes(size)}`);
      },
    },
  ];
  return { way: procedure, file, lines: back.lines, steps };
}

/**
 * Writes the archive of static pods that OpenShift's restore script needs, from the files of `--attach-preset
 * openshift`.
 */
async function writeStaticPods(
  { report, signal }: RecoveryContext,
  snapshot: OpenedSnapshot,
  file: string,
): Promise<void> {
  const archive = await staticPodArchive(await readAttachments(snapshot, signal));
  if (archive === undefined) {
    report.warn(
      `the snapshot has no static pods attached, so you must copy ${file} from a backup that OpenShift made`,
    );
    return;
  }
  // The archive is renamed into place, so that a partial file is never mistaken for a complete one. The
  // parent folder belongs to the user `core`, so the folder is opened without following links.
  await withOpenFolder(path.dirname(file), async (place) => {
    const draft = path.join(place, `${path.basename(file)}.new`);
    await removeTree(draft);
    await writeFile(draft, archive, { mode: 0o600, flag: 'wx' });
    await rename(draft, path.join(place, path.basename(file)));
  });
}
