/* What the teams observe: the answers to their waiting requests, and the events in their queues. */
import { type CloudEvent, type RedisHandle } from '@etcd-kloset/jobs';
import { Queue } from 'bullmq';
import { eventually } from '../../e2e/support/eventually.ts';
import { type Ledger } from './ledger.ts';

export const TEAMS = ['even', 'odd'];
/** An event of a killed replica is forwarded by another after a minute, and a killed delivery is repeated after about as long. */
const DELIVERED_WITHIN_MS = 300_000;

export function getTeam(cluster: string): string {
  return TEAMS[Number(cluster.split('-')[1]) % TEAMS.length]!;
}

/** Asserts that each waiting request was answered with the result that its backup really has. */
export function expectTrueAnswers(ledger: Ledger): void {
  for (const { backup, verdict, answeredAt } of ledger.answers) {
    const outcome = ledger.outcomes.get(backup)!;
    // After a power failure, Redis may no longer know a result that it had reported, and the backup runs again.
    if (outcome.state === 'lost' || ledger.mayBeLost({ sentAt: answeredAt - 1000, answeredAt })) continue;
    const failureCode = outcome.snapshot === undefined ? 'job.failed' : 'job.unverified';
    const expected = outcome.state === 'committed' ? outcome.snapshot : failureCode;
    expect({ backup, verdict }).toEqual({ backup, verdict: expected });
  }
}

/** Asserts that each finished backup has exactly one final event, of the right type and in its own team's queue only. */
export async function expectOneFinalEventPerBackup(redis: RedisHandle, ledger: Ledger): Promise<void> {
  const queues = TEAMS.map(
    (team) => new Queue<CloudEvent<'backup.committed'>>(team, { connection: redis.client }),
  );
  const expected = new Map<string, string>();
  for (const [id, outcome] of ledger.outcomes) {
    if (outcome.state === 'lost') continue;
    const team = getTeam(ledger.accepted.get(id)!.cluster);
    expected.set(
      outcome.backup,
      `${team} backup.${outcome.state === 'committed' ? 'committed' : 'failed'} ${team}`,
    );
  }
  const delivered = new Map<string, string[]>();
  await eventually('every final event is in a queue', DELIVERED_WITHIN_MS, async () => {
    delivered.clear();
    for (const queue of queues)
      for (const { data: event } of await queue.getWaiting()) {
        const { backup, clusterLabels } = event.data;
        delivered.set(backup, [
          ...(delivered.get(backup) ?? []),
          `${queue.name} ${event.type} ${clusterLabels?.['team']}`,
        ]);
      }
    const missing = [...expected.keys()].filter((backup) => !delivered.has(backup));
    return missing.length === 0 ? undefined : `Missing: ${missing.join(', ')}.`;
  }).finally(() => Promise.all(queues.map((queue) => queue.close())));
  for (const [backup, event] of expected) expect([backup, delivered.get(backup)]).toEqual([backup, [event]]);
}
