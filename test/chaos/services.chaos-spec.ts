import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, requireEtcd, RestoredEtcd } from '@etcd-kloset/testing';
import { runJson } from '../e2e/support/command.ts';
import { backupThroughApi } from '../e2e/support/services/api-calls.ts';
import { storeArguments } from '../e2e/support/services/test-store.ts';
import { ChaosSystem } from './support/chaos-system.ts';
import { eventually, withDeadline } from '../e2e/support/eventually.ts';
import { type Fault, planFaults } from './support/fault-plan.ts';
import { Ledger, type Reported } from './support/ledger.ts';
import { expectAllEmpty, expectAllRequestsFinish, expectAllStored } from './support/expect-invariants.ts';
import { expectOneFinalEventPerBackup, expectTrueAnswers } from './support/expect-team-results.ts';
import { createSeededRandom } from '../e2e/support/random.ts';
import { Traffic } from './support/traffic.ts';
import { startFault } from './support/fault-targets.ts';

const ROUNDS = Number(process.env['ETCD_KLOSET_ROUNDS'] ?? 100);
/** `ETCD_KLOSET_SEED=… npm run test:chaos` repeats the same faults. Their exact timing depends on the machine. */
const SEED = Number(process.env['ETCD_KLOSET_SEED'] ?? Math.floor(Math.random() * 2 ** 32));
const LOOK_EACH_ROUNDS = 25;
const RESTORED = 6;
const SCHEDULED_WITHIN_MS = 300_000;
const ANSWERED_WITHIN_MS = 120_000;
const HEALTHY_WITHIN_MS = 120_000;

interface ActiveFault {
  readonly over: Promise<void>;
  /** Ends the fault early. */
  end(): void;
}

await describeWith(requireEtcd('3.5'), 'services that are killed, paused and disconnected', (tools) => {
  let system: ChaosSystem;
  let traffic: Traffic;
  const random = createSeededRandom(SEED);
  const ledger = new Ledger();
  const listening = new AbortController();
  let listener: Promise<void>;
  let round = 0;
  let failed = true;

  beforeAll(async () => {
    say(`seed ${SEED}, ${ROUNDS} rounds`);
    system = await ChaosSystem.start();
    listener = ledger.listen(system.test.redis, listening.signal);
    traffic = new Traffic({
      ledger,
      // Use a separate generator, so that the speed of the traffic does not change the sequence of faults.
      random: createSeededRandom(SEED + 1),
      api: system.api,
      redis: system.test.redis,
      // Add clusters over time, so that some backups are first backups in which all rows are new.
      clusters: () => system.clusters.slice(0, 4 + round / 3),
      etcds: await system.clients(),
    });
  }, 300_000);
  afterAll(async () => {
    if (failed) keepLogs();
    await traffic.giveUp();
    listening.abort();
    await listener;
    const { folder } = system.test;
    await system.stop();
    await eventually('no process is left', 60_000, () => describeProcesses(folder));
  }, 300_000);

  it(
    `give every accepted request its true result and one event, and keep every reported snapshot, in ${ROUNDS} rounds`,
    async () => {
      const faults = planFaults(random, ROUNDS, system.kinds);
      traffic.start();
      const activeFaults = new Map<string, ActiveFault>();
      for (const fault of faults) {
        round++;
        await sleep(fault.afterMs);
        await activeFaults.get(fault.victim)?.over;
        const suffering = injectFault(fault);
        activeFaults.set(fault.victim, suffering);
        if (!fault.goesOn) await suffering.over;
        if (round % LOOK_EACH_ROUNDS !== 0 && round !== ROUNDS) continue;
        for (const suffered of activeFaults.values()) suffered.end();
        await Promise.all([...activeFaults.values()].map(({ over }) => over));
        await withDeadline('all requests get a response', ANSWERED_WITHIN_MS, traffic.stop());
        await look();
        if (round < ROUNDS) traffic.start();
      }
      // Make sure that the faults actually interrupted some backups.
      expect(ledger.rereadCount).toBeGreaterThan(ROUNDS / 25);
      expect(ledger.answers.length).toBeGreaterThan(0);
      await expectSchedule();
      await expectRestores();
      failed = false;
    },
    45 * 60_000,
  );

  function injectFault(fault: Fault): ActiveFault {
    const { victim, how, forMs, loses } = fault;
    const more = victim === 'redis' && how === 'kill' && loses ? ', losing its last second of writes' : '';
    say(`${round}: ${victim} ${how} for ${forMs} ms${more}`);
    const enough = new AbortController();
    const over = async (): Promise<void> => {
      const end = await startFault(system.victims.get(victim)!, fault, (loss) => ledger.losses.push(loss));
      await sleep(forMs, undefined, { signal: enough.signal }).catch(() => undefined);
      await end();
    };
    const suffering = over();
    // The caller awaits the promise later. Prevent an unhandled rejection until then.
    suffering.catch(() => undefined);
    return { over: suffering, end: () => enough.abort() };
  }

  async function look(): Promise<void> {
    const began = Date.now();
    expect(
      system.services
        .filter(({ exitedUnexpectedly: endedByItself }) => endedByItself)
        .map(({ name }) => name),
    ).toEqual([]);
    await withDeadline('all processes are healthy again', HEALTHY_WITHIN_MS, system.whenHealthy());
    await expectAllRequestsFinish(system.api, ledger);
    expectTrueAnswers(ledger);
    await expectOneFinalEventPerBackup(system.test.redis, ledger);
    const ended = Date.now();
    await expectAllEmpty(system.test);
    const emptied = Date.now();
    await expectAllStored(system.test, ledger);
    const stored = Date.now();
    // New backups must succeed immediately.
    for (const cluster of ['single-0', 'three-0']) {
      const fresh = await backupThroughApi({ apiUrl: system.api.urls[0]!, apiKey: system.api.key }, cluster);
      expect(fresh.proof).toBe('proven');
      ledger.report(fresh);
    }
    say(
      `after round ${round}: ${summary()}; requests finished in ${seconds(ended - began)}, queues empty in ${seconds(emptied - ended)}, ` +
        `checked in ${seconds(stored - emptied)}, backed up in ${seconds(Date.now() - stored)}`,
    );
  }

  function summary(): string {
    const count = new Map<string, number>();
    for (const outcome of ledger.outcomes.values()) {
      const what = outcome.state === 'failed' ? outcome.code! : outcome.state;
      count.set(what, (count.get(what) ?? 0) + 1);
    }
    const proofs = [...ledger.reported.values()].filter(({ proof }) => proof === 'proven').length;
    return (
      `${ledger.accepted.size} requests (${[...count].map(([what, n]) => `${n} ${what}`).join(', ')}), ` +
      `${ledger.answers.length} answered while they waited, ${ledger.rereadCount} restarted; ${ledger.reported.size} snapshots, ${proofs} of them verified`
    );
  }

  async function expectSchedule(): Promise<void> {
    const since = Date.now();
    await eventually('a scheduled backup is requested', SCHEDULED_WITHIN_MS, () =>
      ledger.lastScheduledAt > since
        ? undefined
        : `The last one came at ${new Date(ledger.lastScheduledAt).toISOString()}.`,
    );
    await expectAllRequestsFinish(system.api, ledger);
  }

  /** Restores random snapshots with etcd's own tools and compares their HashKV with the live cluster. */
  async function expectRestores(): Promise<void> {
    const all = [...ledger.reported.values()];
    for (let i = 0; i < RESTORED; i++) await expectSnapshotRestores(random.pick(all));
  }

  async function expectSnapshotRestores({ snapshot, cluster, store, revision }: Reported): Promise<void> {
    const file = path.join(system.test.folder, `${snapshot}.db`);
    rmSync(file, { force: true });
    await runJson(['restore', snapshot, ...storeArguments(system.test.stores[store]!), '--output', file]);
    const restored = await RestoredEtcd.fromFile(tools, file);
    try {
      const etcd = cluster.startsWith('single') ? system.single : system.three;
      const live = await (await etcd.createClient()).hashKV(BigInt(revision));
      expect((await restored.client.hashKV(BigInt(revision))).hash).toBe(live.hash);
    } finally {
      await restored.stop();
    }
  }

  function keepLogs(): void {
    // The runner deletes the temporary folder when it exits.
    const folder = path.resolve(import.meta.dirname, `../../tmp/chaos-${SEED}`);
    mkdirSync(folder, { recursive: true });
    for (const { name, log } of system.services) writeFileSync(path.join(folder, `${name}.log`), log);
    say(`the logs are in ${folder}`);
  }
});

function say(sentence: string): void {
  process.stderr.write(`[chaos] ${new Date().toISOString()} ${sentence}\n`);
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

/** Describes the processes whose command line mentions this folder. Returns undefined if there are none. */
function describeProcesses(folder: string): string | undefined {
  const found = readdirSync('/proc').filter((pid) => {
    if (!/^\d+$/.test(pid)) return false;
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(folder);
    } catch {
      // The process has exited in the meantime.
      return false;
    }
  });
  return found.length === 0 ? undefined : `Still running: ${found.join(', ')}.`;
}
