/* Collects what a request has used, for the entries that its route declares. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { type AccessRecord } from '@etcd-kloset/kloset';

export interface UsedBackup extends Pick<AccessRecord, 'snapshot' | 'revision' | 'session'> {
  readonly cluster: string;
  /** The store that serves the request. */
  readonly store: string;
}

/** What only the handler knows. */
export interface AccessNote extends Pick<AccessRecord, 'revision'> {
  /** Replaces the name of the caller, for a request without an API key. */
  readonly actor?: string;
  /** Replaces the declared detail of each action. */
  readonly details?: Partial<Record<AccessRecord['action'], string>>;
}

export interface RequestAccess {
  /** By cluster. */
  readonly used: Map<string, UsedBackup>;
  note: AccessNote;
  /** Records the entries, unless that has been done for the current note. It never throws. */
  readonly record: () => Promise<void>;
}

export const currentAccess = new AsyncLocalStorage<RequestAccess>();

/** The services that look up a cluster or a snapshot for a caller call this, so a handler need not. The last snapshot counts. */
export function noteUsedBackup(backup: UsedBackup): void {
  const { used } = currentAccess.getStore() ?? {};
  if (backup.snapshot !== undefined || used?.has(backup.cluster) === false) used?.set(backup.cluster, backup);
}

export function noteAccess(note: AccessNote): void {
  const access = currentAccess.getStore();
  if (access !== undefined)
    access.note = { ...access.note, ...note, details: { ...access.note.details, ...note.details } };
}
