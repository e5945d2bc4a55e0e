import path from 'node:path';
import { type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { resolveHostPath } from '@etcd-kloset/hosts';
import { CliError } from '../cli-error.ts';
import { type ExitCode, type Invocation } from '../commands/command.ts';
import { type recoverOptions } from '../commands/recover.ts';
import { plural } from '../output/format.ts';
import { formatFields } from '../output/table.ts';
import { confirmPlan, formatSteps } from '../recover/confirmation.ts';
import { connectToMember } from '../recover/check-member.ts';
import { formatChecks } from '../recover/checks/check-result.ts';
import { chooseExitCode, verifyThisHost } from '../recover/checks/verify-cluster.ts';
import {
  findJournalRevision,
  type RecoveryContext,
  type Journal,
  parseJournalPlan,
  writeJournal,
} from '../recover/journal.ts';
import { readHostMemberData, isFolder, recoveryFolderNames } from '../recover/member-folders.ts';
import { listFileRemovalSteps } from '../recover/restore-attachments.ts';
import { runSteps, undoSteps } from '../recover/steps.ts';
import {
  listUndoWarnings,
  planUndo,
  readPreRecoveryData,
  requirePreRecoveryData,
} from '../recover/bump-revision-on-undo.ts';

/** Undoes the last recovery on this host, by restoring the data that it moved aside. */
export async function undoLocalRecovery(
  invocation: Invocation<typeof recoverOptions>,
  context: RecoveryContext,
  journal: Journal | undefined,
): Promise<ExitCode> {
  const { report } = invocation;
  const { files } = context;
  if (journal === undefined || journal.state === 'undone') {
    const [away] = listFileRemovalSteps(context, undefined);
    if (away !== undefined) return removeRestoredFiles(invocation, away);
    throw new CliError('recover.nothing-there', 'there is no recovery to undo on this host');
  }
  await requirePreRecoveryData(context, journal);
  if (journal.state !== 'undoing') {
    const { revisions, firstOn } = await assessUndo(context, journal);
    const servedRevision = findJournalRevision(journal) + (revisions ?? 0);
    const old = await readPreRecoveryData(files, journal);
    const undoPlan = planUndo(
      { ...journal, servedRevision },
      old,
      [journal.host.name],
      invocation.options.bumpRevision,
    );
    journal = { ...journal, servedRevision, undoPlan };
    report.explain(
      [
        `This undoes the recovery of ${journal.startedAt}: ${describeDiscardedWrites(revisions)}.`,
        ...(firstOn.length === 0
          ? []
          : [
              `Undo it on ${firstOn.join(' and ')} first: they joined later and still serve the restored data.`,
            ]),
      ].join('\n'),
    );
  }
  listUndoWarnings(journal).forEach(report.warn);
  const steps = undoSteps(context, journal);
  const left = steps.filter(({ name }) => journal.undone?.includes(name) !== true);
  await confirmPlan(invocation, formatSteps(left));
  const begun = await writeJournal(files, { ...journal, state: 'undoing' });
  const ended = await writeJournal(files, {
    ...(await runSteps(context, begun, steps, 'undone')),
    state: 'undone',
  });
  const restored = await findRestoredData(context, ended);
  const warnings = listUndoWarnings(ended);
  const checks =
    invocation.options.requireChecks === true
      ? await verifyThisHost(invocation, context, ended.host, [], ended.choices.cluster)
      : [];
  // --json: with --undo
  report.answer(
    {
      undone: ended.id,
      member: ended.host.name,
      dataDir: ended.host.dataDir,
      restoredData: restored ?? null,
      bumpRevision: ended.undoPlan?.bumpRevision ?? 0,
      warnings,
      checks,
    },
    () =>
      [
        `the recovery of ${ended.host.name} is undone`,
        ...(restored === undefined
          ? []
          : [formatFields([['restored data', `${restored} (delete it when you no longer need it)`]])]),
        ...(checks.length === 0 ? [] : ['', formatChecks(checks)]),
        ...warnings.map((warning) => `\nImportant: ${warning}.`),
      ].join('\n'),
  );
  return chooseExitCode(invocation, checks);
}

/** What an undo would discard, and which hosts must be undone before this one. */
interface UndoCost {
  /**
   * The revisions written since the recovery. Undefined if neither etcd nor its database file can be read.
   */
  readonly revisions: number | undefined;
  readonly firstOn: readonly string[];
}

const ANSWER_MS = 5000;

async function assessUndo(context: RecoveryContext, journal: Journal): Promise<UndoCost> {
  if (!journal.done.includes('place')) return { revisions: 0, firstOn: [] };
  const plan = parseJournalPlan(journal);
  const restored = journal.expected?.revision ?? plan.revision + plan.bumpRevision;
  const answer = await connectToMember(context, journal, { retryTimeoutMs: ANSWER_MS, others: true });
  const client = answer instanceof EtcdError ? undefined : answer;
  try {
    const revision =
      (client && (await fetchRevision(client, journal))) ?? (await readRevisionOnDisk(context, journal));
    return {
      revisions: revision === undefined ? undefined : Math.max(0, revision - restored),
      firstOn: client === undefined ? [] : await listLaterMembers(client, journal),
    };
  } finally {
    client?.close();
  }
}

async function fetchRevision(client: EtcdClient, { host }: Journal): Promise<number | undefined> {
  const status = await client.status(host.clientUrls[0]!).catch(() => undefined);
  return status && Number(status.revision);
}

async function readRevisionOnDisk(
  { files }: RecoveryContext,
  { host }: Journal,
): Promise<number | undefined> {
  const data = await readHostMemberData(files, host);
  return typeof data === 'string' ? undefined : data.revision;
}

/** Returns the running members that joined the recovered cluster after this one. */
async function listLaterMembers(client: EtcdClient, { host, before = [] }: Journal): Promise<string[]> {
  const members = await client.members().catch(() => []);
  const later = members.filter(
    ({ name, clientUrls }) => name !== host.name && clientUrls.length > 0 && !before.includes(name),
  );
  const answers = await Promise.all(
    later.map(async (member) => {
      const status = await client.status(member).catch(() => undefined);
      return status === undefined ? [] : [member.name];
    }),
  );
  return answers.flat();
}

function describeDiscardedWrites(revisions: number | undefined): string {
  if (revisions === undefined) return 'an unknown number of revisions written since then will be discarded';
  if (revisions === 0) return 'nothing was written since then';
  return `${plural(revisions, 'revision')} written since then will be discarded`;
}

/**
 * Returns the folder with the restored data, which the undo moved aside or the recovery never moved into
 * place.
 */
async function findRestoredData(
  { files }: RecoveryContext,
  { id, host }: Journal,
): Promise<string | undefined> {
  const { undone, ready } = recoveryFolderNames(id);
  for (const name of [undone, ready]) {
    const folder = path.join(host.dataDir, name);
    if (await isFolder(resolveHostPath(files, folder).here)) return folder;
  }
  return undefined;
}

/**
 * Removes restored attachments when there is no journal: the recovery was cancelled, or the distribution's
 * own command did it.
 */
async function removeRestoredFiles(
  invocation: Invocation<typeof recoverOptions>,
  away: { readonly what: string; readonly act: () => Promise<unknown> },
): Promise<ExitCode> {
  await confirmPlan(invocation, formatSteps([away]));
  await away.act();
  // --json: with --undo, if the recovery had only restored files
  invocation.report.answer(
    { undone: null },
    () => 'removed the attached files that the recovery had restored',
  );
  return 0;
}
