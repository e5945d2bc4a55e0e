/* Recognises folders whose keys are replaced all the time. Their number varies at random, so a new low is not a loss. */
import { type KeyGroup } from './key-groups.ts';

const HISTORY_MINUTES = 15;
/** How many times the usual creations of a minute may be deleted in one minute. */
const TOLERANCE = 3;

/** Folders that are named after ids, such as `/sessions/4711/`, are judged together. */
function getFamily(folder: string): string {
  return folder.replace(/(?<=.\/)[^/]*\d.*/, '');
}

export class SteadyTurnover {
  readonly #countsByMinute = new Map<number, Map<string, { created: number; deleted: number }>>();

  /** Call this once for each minute, oldest first. */
  record(minute: number, groups: readonly KeyGroup[]): void {
    const countsByFamily = new Map<string, { created: number; deleted: number }>();
    for (const { name, changes, cancelled = 0 } of groups) {
      const family = getFamily(name);
      const counts = countsByFamily.get(family) ?? { created: 0, deleted: 0 };
      for (const [, change] of changes) counts[change > 0 ? 'created' : 'deleted'] += Math.abs(change);
      countsByFamily.set(family, {
        created: counts.created + cancelled,
        deleted: counts.deleted + cancelled,
      });
    }
    this.#countsByMinute.set(minute, countsByFamily);
    for (const each of this.#countsByMinute.keys())
      if (each < minute - HISTORY_MINUTES) this.#countsByMinute.delete(each);
  }

  /** Whether most recent minutes created enough keys to explain a folder's deletions in this one. */
  explainsDeletions(minute: number, folder: string): boolean {
    const family = getFamily(folder);
    const deleted = this.#countsByMinute.get(minute)?.get(family)?.deleted ?? Infinity;
    const busyMinutes = [...this.#countsByMinute.values()].filter(
      (counts) => TOLERANCE * (counts.get(family)?.created ?? 0) >= deleted,
    );
    return 2 * busyMinutes.length > HISTORY_MINUTES;
  }
}
