/* Says how long each type of journal entry is kept, and whether `copy` takes it to another store. */
import { DAY_MS } from '@etcd-kloset/timing';
import { type JournalObject } from './journal.ts';

/** How long results, incidents and access records are kept. It covers a yearly audit and the time to prepare it. */
export const JOURNAL_RETENTION_MS = 400 * DAY_MS;

interface Lifetime {
  /** Infinity for a decision, which applies until a newer one reverses it. */
  readonly keepMs: number;
  /** False if the entry describes only the store to which it was written. */
  readonly isCopied: boolean;
}

const DECISION: Lifetime = { keepMs: Infinity, isCopied: true };
const LOCAL_DECISION: Lifetime = { keepMs: Infinity, isCopied: false };
const RECORD: Lifetime = { keepMs: JOURNAL_RETENTION_MS, isCopied: true };
const LOCAL_RECORD: Lifetime = { keepMs: JOURNAL_RETENTION_MS, isCopied: false };
const TRANSIENT: Lifetime = { keepMs: 2 * DAY_MS, isCopied: false };

const LIFETIMES: ReadonlyMap<string, Lifetime> = new Map(
  Object.entries({
    access: RECORD,
    agreement: DECISION,
    answer: TRANSIENT,
    changed: TRANSIENT,
    check: LOCAL_RECORD,
    checkpoint: TRANSIENT,
    confirmation: DECISION,
    copies: LOCAL_RECORD,
    decision: LOCAL_DECISION,
    deletions: TRANSIENT,
    discard: LOCAL_DECISION,
    evidence: RECORD,
    expiry: LOCAL_RECORD,
    failure: TRANSIENT,
    incident: RECORD,
    locks: LOCAL_RECORD,
    obsolete: LOCAL_DECISION,
    override: DECISION,
    pin: DECISION,
    policy: DECISION,
    prune: LOCAL_RECORD,
    readiness: TRANSIENT,
    replicapolicy: LOCAL_DECISION,
    replication: LOCAL_RECORD,
    request: TRANSIENT,
    retention: LOCAL_RECORD,
    stored: TRANSIENT,
    storerules: LOCAL_DECISION,
    tampering: LOCAL_RECORD,
  }),
);

/** A type of a later release may be a decision, so it is kept. */
function getLifetime({ type }: Pick<JournalObject, 'type'>): Lifetime {
  return LIFETIMES.get(type) ?? LOCAL_DECISION;
}

/** A decision is never pruned, and every check reads it. */
export function isDecisionEntry(object: Pick<JournalObject, 'type'>): boolean {
  return getLifetime(object).keepMs === Infinity;
}

export function isCopiedEntry(object: JournalObject): boolean {
  return getLifetime(object).isCopied;
}

/** Returns the entries that a prune deletes, oldest first. The newest entry of each type always stays. */
export function findExpiredEntries(journal: readonly JournalObject[], now: Date): JournalObject[] {
  const newestByType = new Map(
    journal.filter(({ time }) => time <= now).map((object) => [object.type, object]),
  );
  return journal.filter(
    (object) => +now - +object.time > getLifetime(object).keepMs && object !== newestByType.get(object.type),
  );
}

export function isDecisionOrAuditEntry(object: Pick<JournalObject, 'type'>): boolean {
  return isDecisionEntry(object) || getLifetime(object) === RECORD;
}

/** Returns the decisions and the unexpired audit trail, whose locks are extended. */
export function findEntriesToLock(journal: readonly JournalObject[], now: Date): JournalObject[] {
  return journal.filter(
    (object) => isDecisionOrAuditEntry(object) && +now - +object.time < getLifetime(object).keepMs,
  );
}
