/* Turns the journal entries that people have caused into the lines of the audit trail. */
import {
  BRIEF_ACCESS_ENTRY,
  AGREEMENT_ENTRY,
  type Cluster,
  CONFIRMATION_ENTRY,
  DECISION_ENTRY,
  formatPolicyChanges,
  type JournalEntries,
  type JournalEntry,
  type JournalEntryType,
  type JournalObject,
  listPolicyChanges,
  PIN_ENTRY,
  readJournalEntries,
  type StoredPolicy,
} from '@etcd-kloset/kloset';
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { OVERRIDE_ENTRY } from '@etcd-kloset/retention';

interface Action {
  readonly action: string;
  readonly detail: string;
  readonly snapshot?: string | undefined;
  readonly revision?: number | undefined;
}

const DECISION_VERBS = { pin: 'pinned', unpin: 'unpinned', forget: 'forgot', unforget: 'restored' };

/** An incident's id is its kind, a slash, and the snapshot, journal entry or minute in which it was seen. */
const INCIDENT_NAMES = new Map([
  ['deletion', 'the mass deletion of'],
  ['key-loss', 'the loss of keys in the snapshot of'],
  ['new-cluster', 'the new cluster after the snapshot of'],
  ['follower', 'the end of continuous backup at'],
  ['wrong-time', 'the snapshot with the future date'],
  ['forgotten', 'the forgetting of snapshots, including that of'],
  ['violation', 'the violation of the policy at'],
  ['unreadable', 'the unreadable policy entry of'],
]);

/** An id of an unknown form stays as it is. */
export function describeIncident(id: string): string {
  const [kind = '', subject = ''] = id.split('/');
  const name = INCIDENT_NAMES.get(kind);
  const time = /^(\d{4})-?(\d\d)-?(\d\d)t(\d\d):?(\d\d)/i.exec(subject);
  return name === undefined || time === null
    ? id
    : `${name} ${time.slice(1, 4).join('-')} ${time.slice(4).join(':')}Z`;
}

const ACTION_TYPES = [
  BRIEF_ACCESS_ENTRY,
  OVERRIDE_ENTRY,
  AGREEMENT_ENTRY,
  CONFIRMATION_ENTRY,
  PIN_ENTRY,
  DECISION_ENTRY,
].map(({ name }) => name);

/** Divides the entries of actions into the newest `maxCount`, and the older ones. */
export function splitNewestActions(
  objects: readonly JournalObject[],
  maxCount: number,
): Record<'newest' | 'older', JournalObject[]> {
  const actions = objects.filter(({ type }) => ACTION_TYPES.includes(type));
  const olderCount = Math.max(0, actions.length - maxCount);
  return { newest: actions.slice(olderCount), older: actions.slice(0, olderCount) };
}

/** @throws StorageError */
export async function readActions(
  cluster: Cluster,
  objects: readonly JournalObject[],
): Promise<JournalEntries<Action>> {
  const read = async <Body>(
    type: JournalEntryType<Body>,
    describe: (body: Body) => Action | undefined,
  ): Promise<JournalEntries<Action>> => {
    const { entries, rejected } = await readJournalEntries(cluster, type, objects);
    return {
      rejected,
      entries: entries.flatMap((entry) =>
        [describe(entry.body) ?? []].flat().map((body) => ({ ...entry, body })),
      ),
    };
  };
  const results = await Promise.all([
    readAccesses(cluster, objects),
    read(OVERRIDE_ENTRY, ({ kind }) => ({ action: 'policy', detail: `departed from the policy: ${kind}` })),
    read(AGREEMENT_ENTRY, () => ({ action: 'policy', detail: 'settled the violations of the policy' })),
    read(CONFIRMATION_ENTRY, ({ incidents, rejected }) => ({
      action: 'policy',
      detail: `${rejected === undefined ? 'confirmed' : 'reversed'} ${incidents.map(describeIncident).join(', ')}`,
    })),
    ...[PIN_ENTRY, DECISION_ENTRY].map((type) =>
      read(type, ({ action, snapshots, until, cause }) =>
        cause === 'retention'
          ? undefined
          : {
              action: 'retention',
              detail: `${DECISION_VERBS[action]} ${formatCountWithNoun(snapshots.length, 'snapshot')}${until === undefined ? '' : ` until ${until}`}`,
              snapshot: snapshots.length === 1 ? snapshots[0] : undefined,
            },
      ),
    ),
  ]);
  return {
    entries: results.flatMap(({ entries }) => entries),
    rejected: results.flatMap(({ rejected }) => rejected),
  };
}

/** The entry that opened a store session is left out if the command has recorded what it did. */
async function readAccesses(
  cluster: Cluster,
  objects: readonly JournalObject[],
): Promise<JournalEntries<Action>> {
  const { entries, rejected } = await readJournalEntries(cluster, BRIEF_ACCESS_ENTRY, objects);
  const bySession = Map.groupBy(entries, ({ id, actor, body }) =>
    JSON.stringify([actor, body.session ?? id]),
  );
  return {
    rejected,
    entries: [...bySession.values()]
      .flatMap((group) => {
        const opening = group.find(({ body }) => body.action === 'read');
        return group.length === 1 ? group : group.filter((entry) => entry !== opening);
      })
      .map(({ body: { session: _, undoneEtcdCluster: __, ...body }, ...entry }) => ({
        ...entry,
        body,
      })),
  };
}

/** An entry that changes neither a setting nor the signer, such as that of a key rotation, is left out. */
export function describePolicyEntries(history: StoredPolicy['history']): JournalEntry<Action>[] {
  return history.flatMap((entry, index) => {
    const before = history[index - 1];
    const changes =
      before?.policy && entry.policy && formatPolicyChanges(listPolicyChanges(before.policy, entry.policy));
    if (changes === '' && before!.signer === entry.signer) return [];
    const detail =
      changes === undefined
        ? 'recorded the first policy'
        : changes === ''
          ? 'signed the policy'
          : `changed ${changes}`;
    return { ...entry, body: { action: 'policy', detail } };
  });
}
