import { unlessAborted } from '@etcd-kloset/timing';

/** The backup of a database of this size takes seconds or more. */
const LARGE_DATABASE_BYTES = 64 * 1024 * 1024;
/** A backup gives up its slot if its cluster has not answered within this time. */
const ANSWER_WAIT_MS = 500;
/** Limits the backups that wait without a slot. Sixteen turns of `ANSWER_WAIT_MS` outlast the timeout for a connection. */
const MAX_WAITING_PER_SLOT = 16;

/** Thrown for a backup of a large database that has to return to the queue, because other large ones are running. */
export class NoSlotForLargeDatabase extends Error {}

/**
 * Waits until the backup may read its cluster.
 *
 * @throws NoSlotForLargeDatabase; the signal's reason
 */
export type WaitForSlot = (databaseBytes: number) => Promise<void>;

interface Backup {
  state: 'connecting' | 'unanswered' | 'waiting' | 'reading';
  isLarge: boolean;
  readonly isUrgent: boolean;
  readonly admission: PromiseWithResolvers<void>;
}

/**
 * Decides how many jobs one worker holds, so that slow clusters cannot keep the others waiting.
 *
 * - A backup that waits for its cluster's first answer does not count, because it uses neither CPU nor disk.
 * - At most `slots` backups of either size read a cluster, and at most one more than that in all. Large databases
 *   therefore always leave room for a small one.
 */
export class BackupSlots {
  readonly #slots: number;
  readonly #setConcurrency: (jobs: number) => void;
  readonly #backups = new Set<Backup>();

  constructor(slots: number, setConcurrency: (jobs: number) => void) {
    this.#slots = slots;
    this.#setConcurrency = setConcurrency;
  }

  /** Whether a backup of a large database has to return to the queue. A few urgent ones wait here for the next slot instead. */
  refusesLargeDatabase(isUrgent: boolean): boolean {
    const admitted = this.#count('reading', true) + this.#count('waiting', true);
    return admitted >= (isUrgent ? 2 : 1) * this.#slots;
  }

  /** Runs the read step of a backup, which calls `waitForSlot` as soon as its cluster has answered. */
  async run<Result>(
    isUrgent: boolean,
    signal: AbortSignal,
    read: (waitForSlot: WaitForSlot) => Promise<Result>,
  ): Promise<Result> {
    const backup: Backup = {
      state: 'connecting',
      isLarge: false,
      isUrgent,
      admission: Promise.withResolvers(),
    };
    this.#backups.add(backup);
    const answerTimer = setTimeout(() => {
      backup.state = 'unanswered';
      this.#assignSlots();
    }, ANSWER_WAIT_MS);
    try {
      return await read(async (databaseBytes) => {
        if (backup.state === 'reading') return;
        clearTimeout(answerTimer);
        backup.isLarge = databaseBytes >= LARGE_DATABASE_BYTES;
        if (backup.isLarge && this.refusesLargeDatabase(isUrgent)) throw new NoSlotForLargeDatabase();
        backup.state = 'waiting';
        this.#assignSlots();
        await unlessAborted(backup.admission.promise, signal);
      });
    } finally {
      clearTimeout(answerTimer);
      this.#backups.delete(backup);
      this.#assignSlots();
    }
  }

  #assignSlots(): void {
    const countSlots = (): number => Math.max(this.#slots, this.#count('reading', true) + 1);
    const waitingBackups = [...this.#backups].filter(({ state }) => state === 'waiting');
    for (const backup of waitingBackups.toSorted((a, b) => Number(b.isUrgent) - Number(a.isUrgent))) {
      const hasSlot = backup.isLarge
        ? this.#count('reading', true) < this.#slots && this.#count('reading') <= this.#slots
        : this.#count('reading') < countSlots();
      if (!hasSlot) continue;
      backup.state = 'reading';
      backup.admission.resolve();
    }
    const waitingWithoutSlot = this.#count('unanswered') + this.#count('waiting', true);
    this.#setConcurrency(countSlots() + Math.min(waitingWithoutSlot, MAX_WAITING_PER_SLOT * this.#slots));
  }

  #count(state: Backup['state'], onlyLarge = false): number {
    return [...this.#backups].filter((backup) => backup.state === state && (backup.isLarge || !onlyLarge))
      .length;
  }
}
