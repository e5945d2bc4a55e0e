/* Carries out a recovery on all hosts in lockstep. Every step can be repeated, and each host records its progress in its journal. */
import { createWriteStream } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import { formatInitialCluster, removeTree, streamOpenedSnapshot } from '@etcd-kloset/restore';
import { CliError } from '../../cli-error.ts';
import { formatNameList } from '../checks/check-result.ts';
import { type RecoveryContext, type Journal, parseJournalPlan } from '../journal.ts';
import { predictHashAndAlarms } from '../stage-restored-data.ts';
import { storeMemberCopy } from '../save-member-as-snapshot.ts';
import { type AttachedFiles } from './attached-files.ts';
import { type HostOperations } from './host-operations.ts';
import { runOnAll, type Phase, type UnreachableHost } from './remote-hosts.ts';
import { receiveFile, sendFile } from './transfer.ts';

export interface Participant {
  /** The ssh destination. */
  readonly name: string;
  readonly run: HostOperations;
  journal: Journal;
  /** Whether the host has the journal yet. Until then nothing on it refers to this recovery. */
  hasJournal: boolean;
}

export interface Recovery {
  readonly participants: readonly Participant[];
  readonly unreachable: readonly UnreachableHost[];
  readonly attached: AttachedFiles;
  /** The restore point. Undefined while `--from-member` has not stored it, and once every host has its data and files. */
  readonly snapshot: OpenedSnapshot | undefined;
  readonly isResumed: boolean;
}

export function listRecoveryPhases(context: RecoveryContext, recovery: Recovery): Phase[] {
  const { participants, attached } = recovery;
  const { report } = context;
  const [first] = participants as [Participant];
  const hasClients = participants.some(
    ({ journal }) => journal.host.apiServer !== undefined && journal.host.manifests.length > 0,
  );
  const runSteps = (...names: string[]): Promise<unknown> =>
    runStepsOnAll(context, participants, 'done', names);
  const stop = `stop etcd${hasClients ? ' and the control plane' : ''} on all hosts`;
  const fromMember: Phase[] = [
    {
      what: stop,
      act: async () => {
        await updateJournals(context, participants);
        await runSteps('stop for saving');
      },
    },
    {
      what: 'store the newest data of a member as a snapshot',
      act: () => saveNewestMember(context, participants),
    },
  ];
  return [
    ...(first.journal.way === 'member' ? fromMember : []),
    {
      what: 'restore the snapshot on every host, beside the old data',
      act: () => prepareHosts(context, recovery),
    },
    {
      what: 'restore the attached files that a host lacks',
      act: () =>
        runOnAll(participants, report, async (each) => {
          if (each.journal.done.includes('files')) return;
          each.journal = await each.run.putFiles({
            journal: each.journal,
            attached: await attached.listMissing(each, each.journal),
          });
        }),
    },
    {
      what: first.journal.way === 'member' ? 'make sure that all hosts are still stopped' : stop,
      act: () => runSteps('stop'),
    },
    {
      what: 'move the old data aside and the restored data into place; nothing is deleted',
      act: () => runSteps('aside', 'place'),
    },
    {
      what: 'start etcd on all hosts, and compare its hash with the snapshot',
      act: async () => {
        await startEtcdInTurn(context, participants, 'done');
        await runOnAll(
          participants,
          report,
          async (each) => (each.journal = await each.run.checkRestored(each.journal)),
        );
      },
    },
    ...(hasClients
      ? [
          {
            what: "delete the control plane's stale leases, and start it on all hosts",
            act: async () => {
              const { revision, bumpRevision } = parseJournalPlan(first.journal);
              await first.run.deleteStaleLeases({
                host: first.journal.host,
                revision: revision + bumpRevision,
              });
              await runSteps('clients');
              await runOnAll(participants, report, ({ run, journal }) => run.finishNewNode(journal));
            },
          },
        ]
      : []),
  ];
}

export function runStepsOnAll(
  { report }: Pick<RecoveryContext, 'report'>,
  participants: readonly Participant[],
  list: 'done' | 'undone',
  names: readonly string[],
): Promise<unknown> {
  return runOnAll(participants, report, async (each) => {
    for (const name of names) each.journal = await each.run.runStep({ journal: each.journal, name, list });
  });
}

/** The time after which a member with etcd's default settings gives up on a peer that does not answer. */
const PEER_TIMEOUT_MS = 7000;

/**
 * Starts each member when the previous one answers its peers. With kubeadm's initial corruption check, a member asks
 * its peers for their hashes before it answers them, so members that start together wait out one timeout for each
 * peer. If a member takes longer than that timeout to start, the remaining ones start together.
 */
export async function startEtcdInTurn(
  context: Pick<RecoveryContext, 'report'>,
  participants: readonly Participant[],
  list: 'done' | 'undone',
): Promise<void> {
  const waiting = [...participants];
  for (let isAnswering = true; isAnswering && waiting.length > 1;) {
    const next = waiting.shift()!;
    await runStepsOnAll(context, [next], list, ['start']);
    isAnswering = await next.run.waitForPeerPort({ host: next.journal.host, timeoutMs: PEER_TIMEOUT_MS });
  }
  await runStepsOnAll(context, waiting, list, ['start']);
}

/** Applies a change to every host's journal and writes it. */
export function updateJournals(
  { report }: Pick<RecoveryContext, 'report'>,
  participants: readonly Participant[],
  change: (journal: Journal) => Partial<Journal> = () => ({}),
): Promise<unknown> {
  return runOnAll(participants, report, async (each) => {
    each.journal = await each.run.writeJournal({ ...each.journal, ...change(each.journal) });
    each.hasJournal = true;
  });
}

/** The journals are written only when every host has the data. A failure before that leaves the hosts as they were. */
async function prepareHosts(
  context: RecoveryContext,
  { participants, snapshot: opened }: Recovery,
): Promise<void> {
  const { report, signal } = context;
  const waiting = participants.filter(({ journal }) => !journal.done.includes('restore'));
  if (waiting.length === 0) return;
  const plan = parseJournalPlan(waiting[0]!.journal);
  const snapshot = opened ?? (await context.openSnapshot(plan.snapshot, plan.cluster));
  const options = {
    token: plan.token,
    members: formatInitialCluster(plan.members),
    bumpRevision: plan.bumpRevision,
  };
  const discardPreparedData = ({ run, journal }: Participant): Promise<void> =>
    run.discardPrepared({ journal, kind: 'ready' });
  let restored: Pick<Journal, 'expected' | 'alarms'>;
  try {
    const destinations = await runOnAll(waiting, report, async (each) => {
      await discardPreparedData(each);
      return { host: each.run, file: await each.run.placeDatabase(each.journal) };
    });
    const stream = await streamOpenedSnapshot(() => Promise.resolve(snapshot), signal);
    const onProgress = (bytes: number): void =>
      report.progress({ stage: 'restore', bytes, expected: stream.size });
    await sendFile(stream.parts, destinations, { onProgress }).finally(() => stream.close());
    const describing = predictHashAndAlarms(context, snapshot, plan.bumpRevision);
    describing.catch(() => undefined);
    await runOnAll([...waiting.entries()], report, ([at, { run, journal }]) =>
      run.restoreDatabase({
        journal,
        source: { file: destinations[at]!.file, hasChecksum: true },
        into: 'ready',
        options,
      }),
    );
    restored = await describing;
  } catch (error) {
    await Promise.allSettled(waiting.map(discardPreparedData));
    if (!participants.some(({ hasJournal }) => hasJournal))
      report.explain('The preparation failed. No host was stopped or changed.');
    throw error;
  }
  await updateJournals(context, waiting, ({ done }) => ({ ...restored, done: [...done, 'restore'] }));
}

/** The store's key stays here, so the member's database comes to this machine to be stored. */
async function saveNewestMember(
  context: RecoveryContext,
  participants: readonly Participant[],
): Promise<void> {
  let plan = participants.find(({ journal }) => journal.plan !== undefined)?.journal.plan;
  if (plan === undefined) {
    const { name, run, journal } = await findNewestMember(context, participants);
    context.report.note(`${name} has the newest data`);
    const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-member-'));
    try {
      const copy = await run.copyMember({ journal, data: 'current' });
      const file = path.join(folder, 'db');
      await pipeline(receiveFile(run, copy.file), createWriteStream(file, { mode: 0o600 }));
      plan = await storeMemberCopy(context, journal, { ...copy, file });
    } finally {
      await removeTree(folder);
      await run.removeMemberCopy(journal).catch(() => undefined);
    }
  }
  const waiting = participants.filter(({ journal }) => !journal.done.includes('save'));
  await updateJournals(context, waiting, ({ done }) => ({ plan, done: [...done, 'save'] }));
}

async function findNewestMember(
  { report }: RecoveryContext,
  participants: readonly Participant[],
): Promise<Participant> {
  const revisions = await runOnAll(participants, report, async ({ run, journal }) => {
    const { data } = await run.inspectMember(journal.host);
    return typeof data === 'string' ? -1 : data.revision;
  });
  const highest = Math.max(...revisions);
  if (highest >= 0) return participants[revisions.indexOf(highest)]!;
  throw new CliError(
    'recover.no-member',
    `the data on ${formatNameList(participants.map(({ name }) => name))} cannot be read`,
    {
      advice: 'Add --undo to this command, then recover from a snapshot.',
    },
  );
}
