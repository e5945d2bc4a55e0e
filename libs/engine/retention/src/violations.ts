/* Finds the actions of other keys against the owner's policy, and the policy entries that cannot be read. */
import { formatCountWithNoun } from '@etcd-kloset/errors';
import {
  formatPolicyChanges,
  isAboutPin,
  JOURNAL_TOLERANCE_MS,
  type JournalEntry,
  type KeyRole,
  parsePinExpiry,
  REPLICA_POLICY_ENTRY,
  type SnapshotSummary,
  type StoredPolicy,
} from '@etcd-kloset/kloset';
import { HOUR_MS } from '@etcd-kloset/timing';
import { findOwnerPolicyAt, findOwnerRulesAt } from './applied-policy.ts';
import { chooseUndisputedSnapshots } from './choose-snapshots-to-keep.ts';
import { type Decisions, type History, isDatedAfter } from './history.ts';
import { type Suspicion } from './incident.ts';

type Author = Pick<JournalEntry<unknown>, 'signer' | 'time'> & {
  readonly epoch?: number | undefined;
  readonly actor?: string;
};

export const KEY_NAMES: Readonly<Record<KeyRole, string>> = {
  owner: 'the owner key',
  keeper: 'a maintenance key',
  writer: 'a writer key',
};

export const VIOLATION_ADVICE =
  'With the owner key, run `etcd-kloset policy reverse` to undo it, or `etcd-kloset confirm` if it was intended.';

const MAX_ACTOR_LENGTH = 100;

/** @param action completes a sentence whose subject is the key */
export function buildViolation(
  id: string,
  kind: Suspicion['kind'],
  { signer, epoch, actor, time }: Author,
  action: string,
  snapshots: readonly string[] = [],
): Suspicion {
  const key = KEY_NAMES[signer] + (epoch === undefined ? '' : ` of epoch ${epoch}`);
  const user = actor === undefined ? '' : `, used as ${JSON.stringify(actor.slice(0, MAX_ACTOR_LENGTH))},`;
  const message = `At ${time.toISOString()}, ${key}${user} ${action}.`;
  return { id, kind, time, message, snapshots, evidenceIds: snapshots, isViolation: true };
}

/** @param needsOwner whether the owner had signed the policy at a time */
export function findViolations(
  history: History,
  decisions: Decisions,
  needsOwner: (time: Date) => boolean,
): Suspicion[] {
  const { stored } = decisions;
  const recorded = decisions.overrides.map((entry) => describeOverride(entry, history));
  const againstOwner = [
    ...recorded,
    ...findForgetting(history, decisions, new Set(recorded.flatMap(({ snapshots }) => snapshots))),
    ...findUnpinning(decisions),
    ...stored.refused
      .filter((entry) => !wasOvertaken(entry, stored))
      .map((entry) =>
        buildViolation(
          `violation/${entry.id}`,
          'weakened',
          entry,
          `tried to change the policy: ${formatPolicyChanges(entry.changes)}`,
        ),
      ),
  ];
  const unreadable = stored.rejected.map(({ id, time, storedAt, error }): Suspicion => ({
    id: `unreadable/${id}`,
    kind: 'unreadable',
    time,
    message:
      error.code === 'object.missing'
        ? `The policy entry ${id} is missing.`
        : `The policy entry ${id}, stored at ${storedAt.toISOString()}, is damaged or forged.`,
    snapshots: [],
    evidenceIds: [],
    isViolation: true,
  }));
  return [...unreadable, ...againstOwner.filter(({ time }) => needsOwner(time))];
}

/** Whether a replica recorded its own policy before a copy brought an earlier, stronger one of the owner. */
function wasOvertaken({ type, order, storedAt }: JournalEntry<unknown>, { history }: StoredPolicy): boolean {
  return (
    type === REPLICA_POLICY_ENTRY.name &&
    history.some(
      (each) =>
        each.signer === 'owner' && each.order < order && +each.storedAt > +storedAt + JOURNAL_TOLERANCE_MS,
    )
  );
}

/** A run of retention writes its markers within this time after it has read the policy. */
const MAX_RUN_MS = HOUR_MS;

/**
 * Returns the owner's rules that an honest program may have applied when it wrote a marker. A replica receives a policy
 * later than its date, so the time of its arrival in this store counts.
 */
function listRulesKnownAt(stored: StoredPolicy, time: Date): ReturnType<typeof findOwnerRulesAt>[] {
  const replacedRules = stored.history
    .filter(({ storedAt }) => +time - MAX_RUN_MS < +storedAt && storedAt <= time)
    .flatMap(({ storedAt }) => findOwnerRulesAt(stored, new Date(+storedAt - 1)) ?? []);
  return [findOwnerRulesAt(stored, time), ...replacedRules];
}

function describeForgetting(count: number): string {
  return `forgot ${formatCountWithNoun(count, 'snapshot')} that the policy keeps`;
}

function describeOverride(entry: Decisions['overrides'][number], { snapshots }: History): Suspicion {
  const { kind, snapshotTime, message } = entry.body;
  const id = `violation/${entry.id}`;
  if (kind === 'recovery-window')
    return buildViolation(id, kind, entry, 'tried to prune the change log within the recovery window');
  if (kind === 'forgotten') {
    const forgottenIds = entry.body.snapshots ?? [];
    const violation = buildViolation(id, kind, entry, describeForgetting(forgottenIds.length), forgottenIds);
    return { ...violation, message: message ?? violation.message };
  }
  const summaries = snapshots.flatMap(({ summary }) => summary ?? []);
  const first = summaries.find(({ time }) => time === snapshotTime);
  return buildViolation(
    id,
    kind,
    entry,
    'declared that the name now belongs to a new cluster',
    first && selectSnapshotsOfNewCluster(summaries, first),
  );
}

export function selectSnapshotsOfNewCluster(
  summaries: readonly SnapshotSummary[],
  first: SnapshotSummary,
): string[] {
  return summaries
    .filter(({ id, lastUnambiguousId }) => id >= first.id && lastUnambiguousId === undefined)
    .filter(({ etcd }) => etcd.clusterId === first.etcd.clusterId && etcd.timeline === first.etcd.timeline)
    .map(({ id }) => id);
}

/**
 * Finds forgotten snapshots that the owner's rules keep, and kept when their markers were written. An intruder would not record
 * such a violation.
 */
function findForgetting(
  history: History,
  { stored, forgottenAt, forgottenMarkers, entriesBySnapshot }: Decisions,
  recordedIds: ReadonlySet<string>,
): Suspicion[] {
  const suspects = listForgottenAgainstRules(history, findOwnerRulesAt(stored))
    .filter((id) => !recordedIds.has(id))
    .map((id) => {
      const entry = entriesBySnapshot.get(id)?.findLast(({ body }) => body.action === 'forget');
      // A key can backdate an entry or a marker, but not the storage's timestamp.
      const time = new Date(Math.max(+(forgottenAt.get(id) ?? 0), +(entry?.storedAt ?? 0)));
      return { signer: 'keeper' as const, epoch: forgottenMarkers.get(id)?.epoch, ...entry, time, id };
    })
    .filter(({ time }) => !mayHaveExpiredAt(history, stored, time));
  const groups = Map.groupBy(suspects, ({ time }) => JSON.stringify(listRulesKnownAt(stored, time)));
  return [...groups.values()].flatMap((forgotten) => {
    const keptThen = listRulesKnownAt(stored, forgotten[0]!.time).map((rules) =>
      listForgottenAgainstRules(history, rules),
    );
    const found = forgotten
      .filter(({ id }) => keptThen.every((ids) => ids.includes(id)))
      .sort((a, b) => +a.time - +b.time);
    const ids = found.map(({ id }) => id).sort();
    return found.length === 0
      ? []
      : buildViolation(`forgotten/${ids[0]!}`, 'forgotten', found[0]!, describeForgetting(ids.length), ids);
  });
}

/**
 * Whether the owner's policy let the backups of a retired cluster expire at a time. It tests only that no snapshot had arrived for
 * the whole period, because the cluster may have returned since.
 */
function mayHaveExpiredAt({ snapshots }: History, stored: StoredPolicy, time: Date): boolean {
  const { keepRetiredForMs } = findOwnerPolicyAt(stored, time) ?? {};
  // Some stores report whole seconds.
  return (
    keepRetiredForMs !== undefined &&
    !snapshots.some(({ arrived }) => arrived < time && +time - +arrived < keepRetiredForMs - 1000)
  );
}

export function listForgottenAgainstRules(
  { snapshots }: Pick<History, 'snapshots'>,
  rules: ReturnType<typeof findOwnerRulesAt>,
): string[] {
  if (rules === undefined || snapshots.every(({ state }) => state !== 'expired')) return [];
  const counted = snapshots.filter((each) => each.state !== 'released' && !isDatedAfter(each, each.arrived));
  return chooseUndisputedSnapshots(counted, rules).flatMap(({ id, state, hasRetiredKey }) =>
    state === 'expired' && hasRetiredKey !== true ? id : [],
  );
}

function findUnpinning({ entriesBySnapshot }: Decisions): Suspicion[] {
  return [...entriesBySnapshot].flatMap(([id, entries]) => {
    const pin = entries.findLast(({ signer, body }) => signer === 'owner' && isAboutPin(body));
    const unpin = entries.findLast(
      ({ body }) => body.action === 'unpin' && body.ends?.includes(pin?.id ?? '') !== false,
    );
    return pin?.body.action === 'pin' &&
      unpin !== undefined &&
      unpin.order > pin.order &&
      +unpin.time < parsePinExpiry(pin.body.until)
      ? [
          buildViolation(
            `violation/${unpin.id}`,
            'unpinned',
            unpin,
            `tried to remove the owner's pin of ${id}`,
            [id],
          ),
        ]
      : [];
  });
}
