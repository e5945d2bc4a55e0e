/*
 * Only a cluster's hosts can test whether their next backup would work. They store what they find in the journal, so
 * that every monitor reports the same problem. While all hosts are ready, they store nothing.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  appendJournalEntry,
  type Cluster,
  JOURNAL_TOLERANCE_MS,
  type JournalEntryType,
  type JournalObject,
  listJournal,
  readJournalEntries,
} from '@etcd-kloset/kloset';
import * as z from 'zod';
import { failureSchema } from './backup-failures.ts';
import { isConfirmedObstacle, isEtcdOutage, isStateUnknown } from './problems/etcd-outage.ts';
import {
  type Failure,
  MEMBER_FAULTS,
  type MemberFault,
  type QuorumLoss,
  type Readiness,
} from './problems/evidence.ts';
import { findFailureReason } from './problems/failure-reasons.ts';
import {
  groupObstacles,
  READINESS_LIFETIME_MS,
  selectCurrentReadiness,
} from './problems/readiness-findings.ts';

/** A host repeats a finding after this time, so that it does not expire. */
const RENEWAL_MS = 3_600_000;
const MAX_HOSTS = 32;
const name = z.string().max(253);
const names = z.array(name).max(MAX_HOSTS);

const READINESS_ENTRY: JournalEntryType<Readiness> = {
  name: 'readiness',
  schema: z.object({
    obstacles: z
      .array(
        failureSchema.extend({
          host: name,
          since: z.iso.datetime(),
          quorumLoss: z.object({ answering: names, silent: names }).optional(),
        }),
      )
      .max(MAX_HOSTS),
    readyHosts: names,
    members: z
      .array(
        z.object({
          host: name,
          memberId: z.string().regex(/^[0-9a-f]{1,16}$/),
          fault: z.enum(MEMBER_FAULTS),
          isConfirmed: z.literal(true).optional(),
          since: z.iso.datetime(),
          at: z.iso.datetime(),
        }),
      )
      .max(MAX_HOSTS)
      .optional(),
    alarms: z.object({ types: z.array(name).max(8), at: z.iso.datetime() }).optional(),
  }),
};

/** What one host has just found. */
export interface HostProbe {
  readonly host: string;
  /** Why this host cannot take a verified backup. */
  readonly obstacle: Failure | undefined;
  readonly quorumLoss?: QuorumLoss | undefined;
  /** The types of etcd's active alarms, sorted. Undefined if the host could not list them. */
  readonly alarms: readonly string[] | undefined;
  /** Undefined if the host has not compared etcd's members with the installed hosts. */
  readonly memberFaults?: readonly MemberFault[] | undefined;
}

/** Only the newest entry applies. If it is wrong or unreadable, each host corrects it in its next round. @throws StorageError */
export async function readReadiness(
  cluster: Cluster,
  journal: readonly JournalObject[],
  now: Date,
): Promise<Readiness | undefined> {
  // An entry that is dated in the future would outrank every correction.
  const newest = journal.findLast(
    ({ type, time }) => type === READINESS_ENTRY.name && +time <= +now + JOURNAL_TOLERANCE_MS,
  );
  if (newest === undefined || +now - +newest.time > READINESS_LIFETIME_MS) return undefined;
  return (await readJournalEntries(cluster, READINESS_ENTRY, [newest])).entries[0]?.body;
}

/**
 * Stores a host's probe, unless the journal already says the same. A host whose update was lost
 * repeats it in its next round.
 *
 * @returns whether an entry was appended
 * @throws StorageError
 */
export async function recordReadiness(
  cluster: Cluster,
  stored: {
    readonly readiness?: Readiness | undefined;
    readonly newest?: { readonly time: string } | undefined;
  },
  { host, obstacle, quorumLoss, alarms, memberFaults }: HostProbe,
  now: Date,
): Promise<boolean> {
  const at = now.toISOString();
  const snapshotTime = stored.newest?.time ?? '';
  const current = selectCurrentReadiness(stored.readiness, snapshotTime, now);
  const isRecent = (time: string): boolean => +now - Date.parse(time) < RENEWAL_MS;
  const known = current.obstacles.find((each) => each.host === host);
  // A failure of all hosts ends with the first that is ready. A host that is still blocked says so in its next round.
  const { common } = groupObstacles(current);
  const ended = obstacle === undefined && common.some((each) => each.host === host) ? common : [];
  const obstacles = current.obstacles.filter((each) => each.host !== host && !ended.includes(each));
  // The hosts that were ready may be the lost ones. A host that still has a quorum says so in its next round.
  const hasJustLostQuorum = quorumLoss !== undefined && known?.quorumLoss === undefined;
  const readyHosts = hasJustLostQuorum ? [] : current.readyHosts.filter((each) => each !== host);
  if (obstacle === undefined) readyHosts.push(host);
  else {
    // A member without a quorum stops answering once it is restarted.
    const loss =
      quorumLoss ?? (isEtcdOutage(obstacle) && !isStateUnknown(obstacle) ? known?.quorumLoss : undefined);
    const since = hasJustLostQuorum ? at : (known?.since ?? at);
    const found = { ...obstacle, host, since, at, ...(loss && { quorumLoss: loss }) };
    const isUnchanged =
      known !== undefined &&
      isRecent(known.at) &&
      (readyHosts.length > 0 || known.at > snapshotTime) &&
      findFailureReason(known) === findFailureReason(found) &&
      isDeepStrictEqual(known.quorumLoss, loss) &&
      isConfirmedObstacle(known) === isConfirmedObstacle(found);
    obstacles.push(isUnchanged ? known : found);
  }
  const keepsAlarms =
    alarms === undefined ||
    (isDeepStrictEqual(alarms, current.alarms?.types) && isRecent(current.alarms!.at));
  const next: Readiness = {
    obstacles: obstacles.slice(-MAX_HOSTS).sort((a, b) => (a.host < b.host ? -1 : 1)),
    readyHosts: obstacles.length === 0 ? [] : readyHosts.slice(-MAX_HOSTS).sort(),
    members: (memberFaults ?? current.members ?? []).slice(0, MAX_HOSTS).map((found) => {
      const earlier = current.members?.find(
        (each) => each.memberId === found.memberId && each.fault === found.fault,
      );
      return earlier !== undefined && isRecent(earlier.at)
        ? earlier
        : { ...found, since: earlier?.since ?? at, at };
    }),
    alarms: keepsAlarms ? current.alarms : alarms.length === 0 ? undefined : { types: alarms, at },
  };
  if (isDeepStrictEqual(next, current)) return false;
  await appendJournalEntry(cluster, READINESS_ENTRY, next, host);
  return true;
}

/** Removes the findings about a host whose installation is being removed. @throws StorageError */
export async function withdrawReadiness(cluster: Cluster, host: string, now: Date): Promise<void> {
  const journal = await listJournal(cluster, { since: new Date(+now - READINESS_LIFETIME_MS) });
  const current = selectCurrentReadiness(await readReadiness(cluster, journal, now), '', now);
  const next: Readiness = {
    ...current,
    obstacles: current.obstacles.filter((each) => each.host !== host),
    readyHosts: current.readyHosts.filter((each) => each !== host),
    members: current.members?.filter((each) => each.host !== host || each.fault !== 'departed'),
  };
  if (!isDeepStrictEqual(next, current)) await appendJournalEntry(cluster, READINESS_ENTRY, next, host);
}
