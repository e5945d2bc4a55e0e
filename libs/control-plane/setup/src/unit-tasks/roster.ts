/* The record in the store that names a cluster's installed hosts, and the active one among them. */
import { isDeepStrictEqual } from 'node:util';
import { type MemberFault } from '@etcd-kloset/health';
import { type Cluster, readMonitoringRecord } from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import * as z from 'zod';
import { type HostFacts, type ProbedMember } from './probe-host.ts';

/** Earlier releases read `host` and `atMs` of this topic, so they agree with this one during an upgrade. */
export const ROSTER_TOPIC = 'follower';

const MAX_HOSTS = 64;
/** A deleted machine cannot remove its installation, so its departure is reported only for this long. */
const DEPARTURE_REPORT_MS = DAY_MS;

const rosterSchema = z.object({
  /** The active host, and when it took over. */
  host: z.string().optional(),
  atMs: z.number().optional(),
  /** The active host cannot take a backup (`blocked`), or its follower or its notifications have failed (`failing`). */
  fault: z.enum(['blocked', 'failing']).optional(),
  /** The hosts of etcd members. `leftAtMs` is set while etcd has no such member. */
  installed: z
    .array(
      z.object({
        name: z.string().max(253),
        memberId: z.string().regex(/^[0-9a-f]{1,16}$/),
        leftAtMs: z.number().optional(),
      }),
    )
    .default([]),
  /** All members of etcd, with or without an installation, and when the active host first saw this list. */
  membership: z
    .object({
      members: z
        .array(z.object({ name: z.string().max(253), address: z.string().max(253).optional() }))
        .max(MAX_HOSTS),
      sinceMs: z.number(),
    })
    .optional(),
});

export type Roster = z.output<typeof rosterSchema>;

/** A missing or invalid record is an empty roster, which the hosts fill again in their next rounds. */
export function parseRoster(record: unknown): Roster {
  return rosterSchema.safeParse(record).data ?? { installed: [] };
}

/** @throws StorageError */
export async function readRoster(cluster: Cluster): Promise<Roster> {
  return parseRoster(await readMonitoringRecord(cluster, ROSTER_TOPIC));
}

export function findInstalledHost(
  { installed }: Roster,
  host: string | undefined,
): Roster['installed'][number] | undefined {
  return installed.find(({ name }) => name === host);
}

/** Whether the cluster has another host, and the active one has not reported that it is blocked. */
export function isOtherHostReady(roster: Roster, host: string): boolean {
  if (roster.host === undefined || roster.fault === 'blocked') return false;
  return (
    roster.host !== host ||
    roster.installed.some(({ name, leftAtMs }) => name !== host && leftAtMs === undefined)
  );
}

export function addHost(roster: Roster, { host, memberId }: HostFacts): Roster {
  if (memberId === undefined || findInstalledHost(roster, host)?.memberId === memberId) return roster;
  const others = roster.installed.filter(({ name }) => name !== host);
  return { ...roster, installed: [...others, { name: host, memberId }].slice(-MAX_HOSTS) };
}

export function withoutActiveHost({ installed, membership }: Roster): Roster {
  return { installed, ...(membership && { membership }) };
}

export function removeHost(roster: Roster, host: string): Roster {
  const installed = roster.installed.filter(({ name }) => name !== host);
  return { ...(roster.host === host ? withoutActiveHost(roster) : roster), installed };
}

/** A member that has rejoined keeps its name, and gets a new id. */
export function markDepartures(roster: Roster, members: readonly ProbedMember[], nowMs: number): Roster {
  const installed = roster.installed.map(({ name, memberId, leftAtMs = nowMs }) =>
    members.some((member) => member.id === memberId || member.name === name)
      ? { name, memberId }
      : { name, memberId, leftAtMs },
  );
  return { ...roster, installed };
}

/**
 * A member that has not started yet has no name, and is left out. A minority of the recorded members does not replace
 * them: a member that has lost its data can start as a cluster of its own, and `recover` then needs all hosts.
 */
export function recordMembership(roster: Roster, probed: readonly ProbedMember[], nowMs: number): Roster {
  const members = probed.flatMap(({ name, address }) =>
    name === '' ? [] : { name, ...(address && { address }) },
  );
  const previous = roster.membership?.members ?? [];
  const isMinority =
    2 * members.length < previous.length &&
    members.every(({ name }) => previous.some((each) => each.name === name));
  return isMinority || isDeepStrictEqual(members, previous)
    ? roster
    : { ...roster, membership: { members, sinceMs: nowMs } };
}

/** A host that was rebuilt under its old name has a new member id, so its earlier installation does not count. */
export function listMemberFaults(
  { installed }: Roster,
  members: readonly ProbedMember[],
  nowMs: number,
): MemberFault[] {
  const faults: MemberFault[] = [];
  for (const { id, name, isAnswering } of members.filter((member) => member.name !== '')) {
    if (!isAnswering) faults.push({ host: name, memberId: id, fault: 'down' });
    if (!installed.some(({ memberId }) => memberId === id))
      faults.push({ host: name, memberId: id, fault: 'not-installed' });
  }
  for (const { name, memberId, leftAtMs = -Infinity } of installed)
    if (nowMs - leftAtMs < DEPARTURE_REPORT_MS) faults.push({ host: name, memberId, fault: 'departed' });
  return faults;
}
