import { randomBytes } from 'node:crypto';
import { mkdir, open, readFile, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { PROGRAM } from '@etcd-kloset/errors';
import { type HostFiles } from '@etcd-kloset/hosts';
import { syncFolder } from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';
import { STATE_FOLDER } from '../host-folders.ts';
import { parsePlan, type PlanChoices, type RecoveryPlan } from '../recovery-plan.ts';
import { type RecoverableMember } from './member-folders.ts';
import { type OldMember } from './members.ts';
import { type NewHostSetup } from './set-up-new-kubeadm-host.ts';

/**
 * The progress of a recovery on one host, stored so that it can be resumed or undone. Its field names are a
 * stored format.
 */
export interface Journal {
  readonly format: 1;
  /** The suffix of the folders that this recovery creates. */
  readonly id: string;
  readonly startedAt: string;
  readonly host: RecoverableMember;
  /** The etcd programs, at paths that remain valid after etcd's container has stopped. */
  readonly tools: ChosenTools;
  /** The source of the recovery: a stored snapshot, or the data of a member. */
  readonly way: 'snapshot' | 'member';
  /** The command-line choices, so that a resumed recovery does not need them again. */
  readonly choices: PlanChoices;
  /** The arguments that named the store and its key. They are used in printed commands. */
  readonly storeWords: readonly string[];
  /**
   * The text of the recovery plan. With `--from-member` it is set only after the member's data has been
   * stored.
   */
  readonly plan?: string;
  /**
   * The members of the new cluster, in the form of `--initial-cluster`. They are known before the plan is.
   */
  readonly members?: string;
  /** Every known member of the old cluster. Journals of earlier releases lack this field. */
  readonly oldMembers?: readonly OldMember[];
  /** Set if this blank host is set up from another host's files. */
  readonly newHost?: NewHostSetup;
  /** With `--restore-manifests`, or on a blank host with etcd's package: the host paths of the files that the backup's files replace. */
  readonly replacedFiles?: readonly string[];
  /** What the plan has told the operator to do afterwards. A resumed recovery repeats it at its end. */
  readonly nextSteps?: readonly string[];
  /** The HashKV that the restored member must report. */
  readonly expected?: { readonly hash: number; readonly revision: number; readonly compactRevision: number };
  /** Whether the host had etcd data, which was moved aside. */
  readonly hadData?: boolean;
  /** Restored alarms that have not been disarmed. */
  readonly alarms?: readonly string[];
  /** Whether etcd served clients at the end, which needs a quorum. Undefined if it refused the connection. */
  readonly isServing?: boolean;
  /** The members that joined the recovered cluster before this one. They are undone after it. */
  readonly before?: readonly string[];
  /** The highest revision that the restored cluster had served when `--undo` began. */
  readonly servedRevision?: number;
  /** How `--undo` restores the old data with a bump. Undefined if it puts the old data back unchanged. */
  readonly undoPlan?: UndoPlan | undefined;
  readonly done: readonly string[];
  readonly undone?: readonly string[];
  readonly state: 'under way' | 'done' | 'undoing' | 'undone';
}

export interface UndoPlan extends NewClusterOptions {
  /** The revision of the old data, before the bump. */
  readonly revision: number;
}

/** The options of `etcdutl` that must be the same on all members. */
export interface NewClusterOptions {
  readonly token: string;
  /** The members of the new cluster, in the form of `--initial-cluster`. */
  readonly members: string;
  readonly bumpRevision: number;
}

/** The programs of etcd that a recovery runs. */
export interface ChosenTools {
  /** The program that restores a snapshot to a data directory. */
  readonly restore: string;
  /**
   * The etcd server, which applies a member's write-ahead log for `--from-member`. Undefined if the host has
   * none.
   */
  readonly etcd: string | undefined;
}

export function newRecoveryId(now = new Date()): string {
  return `${now.toISOString().slice(0, 19).replaceAll(/[-:]/g, '')}z-${randomBytes(2).toString('hex')}`.toLowerCase();
}

/** Returns the part of a new journal that is the same on every host. */
export function createSharedJournalFields(
  decisions: Required<Pick<Journal, 'way' | 'choices' | 'members' | 'oldMembers' | 'storeWords'>>,
): Omit<Journal, 'host' | 'tools'> {
  const now = new Date();
  return {
    format: 1,
    id: newRecoveryId(now),
    startedAt: now.toISOString(),
    ...decisions,
    done: [],
    state: 'under way',
  };
}

function getJournalFile({ root }: HostFiles): string {
  return path.join(root, STATE_FOLDER, 'recovery.json');
}

/** @throws RecoverError `recover.journal-failed` */
export async function readJournal(hostFileSystem: HostFiles): Promise<Journal | undefined> {
  const file = getJournalFile(hostFileSystem);
  let text: string;
  try {
    text = await readFile(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw stateFileError(file, 'cannot be read', error);
  }
  try {
    const journal = JSON.parse(text) as Journal | { readonly format: unknown };
    if (journal.format === 1) return journal as Journal;
  } catch (error) {
    throw stateFileError(file, 'is corrupt', error);
  }
  throw new RecoverError('recover.journal-failed', `${file} was written by another version of ${PROGRAM}`, {
    advice: 'Resume or undo this recovery with the version that began it.',
  });
}

export async function writeJournal(hostFileSystem: HostFiles, journal: Journal): Promise<Journal> {
  await writeStateFile(
    hostFileSystem,
    path.basename(getJournalFile(hostFileSystem)),
    `${JSON.stringify(journal, undefined, 2)}\n`,
  );
  return journal;
}

export function removeJournal(hostFileSystem: HostFiles): Promise<void> {
  return rm(getJournalFile(hostFileSystem), { force: true });
}

/** Atomically writes a file in the state folder. @returns its path */
export async function writeStateFile({ root }: HostFiles, name: string, text: string): Promise<string> {
  const folder = path.join(root, STATE_FOLDER);
  const file = path.join(folder, name);
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const handle = await open(`${file}.new`, 'w', 0o600);
    try {
      await handle.writeFile(text);
      await handle.sync();
    } finally {
      await handle.close();
    }
    await rename(`${file}.new`, file);
    await syncFolder(folder);
    return file;
  } catch (error) {
    throw stateFileError(file, 'cannot be written', error);
  }
}

const PLAN_FILE = 'etcd-recovery-plan.txt';

/** Writes the plan for the other hosts. @returns its path, or undefined for a single-member cluster */
export async function writePlanFile(
  hostFileSystem: HostFiles,
  journal: Journal,
): Promise<string | undefined> {
  return parseJournalPlan(journal).members.size === 1
    ? undefined
    : writeStateFile(hostFileSystem, PLAN_FILE, journal.plan!);
}

/** Parses the recovery plan in a journal. The journal must already have one. */
export function parseJournalPlan({ plan: recoveryPlanText }: Pick<Journal, 'plan'>): RecoveryPlan {
  if (recoveryPlanText === undefined) throw new Error('this recovery has no plan yet');
  return parsePlan(recoveryPlanText, 'the plan in the journal');
}

/** Returns the highest revision that clients may have seen before, during or after the recovery in this journal. */
export function findHighestRevisionInJournal(journal: Journal | undefined): number {
  if (journal === undefined) return 0;
  const appliedRecoveryPlan = journal.done.includes('place') ? parseJournalPlan(journal) : undefined;
  return Math.max(
    journal.choices.highestRevision ?? 0,
    journal.servedRevision ?? 0,
    ...[appliedRecoveryPlan, journal.undoPlan].map((recoveryPlan) =>
      recoveryPlan === undefined ? 0 : recoveryPlan.revision + recoveryPlan.bumpRevision,
    ),
  );
}

function stateFileError(file: string, problem: string, cause: unknown): RecoverError {
  return new RecoverError('recover.journal-failed', `the recovery state file ${file} ${problem}`, {
    advice: 'Run the recovery as root on the host, and check the file and its folder.',
    cause,
  });
}
