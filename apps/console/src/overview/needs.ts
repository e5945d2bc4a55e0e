import { type Cluster } from '../api/clusters.ts';
import { byNumber } from '../ui/format.ts';
import { type Meaning } from '../ui/mark.tsx';

/** What a cluster needs, most urgent first. */
export const NEEDS = {
  overdue: { meaning: 'bad', word: 'Overdue' },
  mismatch: { meaning: 'bad', word: 'Members differ' },
  alarm: { meaning: 'bad', word: 'Alarm' },
  incomplete: { meaning: 'bad', word: 'Not whole' },
  drill: { meaning: 'bad', word: 'Drill failed' },
  failed: { meaning: 'soon', word: 'Last backup failed' },
  due: { meaning: 'soon', word: 'Due soon' },
  behind: { meaning: 'soon', word: 'Not followed' },
  unproven: { meaning: 'soon', word: 'Not proven' },
  paused: { meaning: 'soon', word: 'Paused' },
  unknown: { meaning: 'none', word: 'Not known' },
  empty: { meaning: 'none', word: 'No backup yet' },
} as const satisfies Record<string, { readonly meaning: Meaning; readonly word: string }>;
export type What = keyof typeof NEEDS;

interface Need {
  readonly what: What;
  readonly why: string;
  /** What to do about it. */
  readonly advice?: string;
}

/** Nothing only for a cluster that is known to have a proven snapshot. */
export function needsOf(cluster: Cluster): Need[] {
  const { status } = cluster;
  const { newest, newestProven, snapshots, drill, failed } = status;
  const needs: Need[] = [];
  if (status.objective === 'missed') needs.push({ what: 'overdue', ...whyOverdue(cluster) });
  if (newest?.proof === 'mismatch') {
    needs.push({
      what: 'mismatch',
      why: 'The members of this etcd do not hold the same data.',
      advice: 'The proof of its newest snapshot says which member differs.',
    });
  }
  if (newest?.alarms !== undefined) {
    needs.push({
      what: 'alarm',
      why: `etcd had raised ${newest.alarms.join(' and ')} at its last backup.`,
      advice: 'The snapshot says what to do. Back it up once the alarm is disarmed.',
    });
  }
  if (newest?.proof === 'proven' && newest.id !== newestProven?.id) {
    needs.push({
      what: 'incomplete',
      why: 'Its store lacks something that its newest snapshot needs.',
      advice: 'Back it up, and check the store.',
    });
  }
  if (drill?.passed === false) {
    needs.push({
      what: 'drill',
      why: drill.error?.message ?? 'Its snapshot did not bring the cluster back.',
      advice: drill.error?.advice,
    });
  }
  if (status.followed?.late === true) {
    needs.push({
      what: 'behind',
      why: 'What was written to it of late is not stored.',
      advice: 'See whether a follower runs, and reaches the cluster and its store.',
    });
  }
  if (status.objective !== 'missed') {
    if (failed !== undefined) needs.push({ what: 'failed', why: failed.message, advice: failed.advice });
    else if (status.atRisk === true) {
      needs.push({ what: 'due', why: 'A proven backup should have come by now.', advice: 'Back it up.' });
    }
    if (newest?.proof === 'unproven') {
      needs.push({
        what: 'unproven',
        why: 'Its newest snapshot was not compared with all members.',
        advice: 'The snapshot says why.',
      });
    }
    if (cluster.schedule?.paused === true) {
      needs.push({ what: 'paused', why: 'Its schedule is paused.', advice: howToResume(cluster) });
    }
    if (snapshots === undefined) {
      needs.push({
        what: 'unknown',
        why: `The store ${cluster.store} was not looked through yet.`,
        advice: 'If this stays, see whether the store answers.',
      });
    } else if (newest === undefined && newestProven === undefined && failed === undefined) {
      const why = `There is no snapshot in its store${snapshots > 0 ? ' that counts' : ''}.`;
      needs.push({ what: 'empty', why, advice: 'Back it up.' });
    }
  }
  return needs;
}

function howToResume({ origin }: Cluster): string {
  return origin === 'configuration'
    ? 'To resume it, take “paused” out of its schedule in the configuration file.'
    : 'An operator can resume it on the page of the cluster.';
}

function whyOverdue(cluster: Cluster): Omit<Need, 'what'> {
  const { schedule, status } = cluster;
  const { newest, failed } = status;
  if (failed !== undefined) return { why: failed.message, advice: failed.advice };
  if (schedule?.paused === true) return { why: 'Its schedule is paused.', advice: howToResume(cluster) };
  if (newest !== undefined && newest.proof !== 'proven') {
    return { why: 'Newer snapshots are there, and not proven.', advice: 'The newest one says why.' };
  }
  if (schedule === undefined) {
    return {
      why: 'No schedule backs it up, and what else does so has stopped.',
      advice: 'Look at its CronJob or timer, or back it up now.',
    };
  }
  return { why: 'No backup came at its last times.', advice: 'Back it up now, and see what becomes of it.' };
}

/** How far the age of the newest proven backup has used up its objective: 1 when it is missed. */
export function usedUp({ objectiveSeconds, status }: Cluster, now: number): number | undefined {
  if (objectiveSeconds === undefined || status.newestProven === undefined) return undefined;
  return (now - Date.parse(status.newestProven.time)) / 1000 / objectiveSeconds;
}

/** Beside what they need. */
export const ORDERS = { name: 'Name', backup: 'Age of the backup' } as const;
export type Order = keyof typeof ORDERS;

const URGENCY = Object.keys(NEEDS);

export interface Judged {
  readonly cluster: Cluster;
  readonly needs: readonly Need[];
}

export function inOrder(judged: readonly Judged[], order?: Order): Judged[] {
  const rank = ({ needs: [first] }: Judged): number =>
    first === undefined ? URGENCY.length : URGENCY.indexOf(first.what);
  // One without a backup is older than all others.
  const provenAt = ({ cluster }: Judged): number => Date.parse(cluster.status.newestProven?.time ?? '1970');
  const byName = (a: Judged, b: Judged): number => byNumber(a.cluster.name, b.cluster.name);
  const byNeed = (a: Judged, b: Judged): number => rank(a) - rank(b) || byName(a, b);
  const byAge = (a: Judged, b: Judged): number => provenAt(a) - provenAt(b) || byName(a, b);
  return [...judged].sort(order === undefined ? byNeed : { name: byName, backup: byAge }[order]);
}

/** Whether each word of a search is in the name, the store or a label (`team=payments`). */
export function matches({ name, store, labels }: Cluster, search: string): boolean {
  const text = [name, store, ...Object.entries(labels).map((label) => label.join('='))]
    .join('\n')
    .toLowerCase();
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}
