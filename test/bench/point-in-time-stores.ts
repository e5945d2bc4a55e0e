/*
 * Builds the stores of the point-in-time benchmark in steps, which a later run does not repeat.
 *
 * `minutes` has the default interval, and begins with the recorded hours. `seconds` ends with them, and its last day has an interval of
 * one second. Its other days look as they do once the one-second segments are deleted. `day` is its last day alone, and `no-log` has only
 * the snapshots of that day. The weeks end at midnight, when a restore needs the most header indexes.
 */
import { existsSync, linkSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  type Cluster,
  clusterByName,
  openStore,
  createOwnerRing,
  parseIdTime,
  decryptMasterKeysAsOwner,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { applyForgetPlan, planForget, prune } from '@etcd-kloset/retention';
import { generateHours, HOUR_MS, type Progress, type Week } from './generate-week.ts';
import { CLUSTER, recordHistory, type Recording } from './record-history.ts';

/** A test store's passphrase has no key stretching, so it unlocks as fast as an identity. */
export const PASSPHRASE = 'open sesame';
const DAY_MS = 24 * HOUR_MS;
/** Whether a scheduled backup precedes each recorded hour. Where one is missing, the follower takes an extra base snapshot. */
const RECORDED_HOURS = [true, true, false, true];

export interface Stores extends Recording {
  /** The weeks by the name of their store. */
  readonly weeks: Readonly<Record<string, Week>>;
  readonly endMs: number;
}

interface Options {
  readonly megabytes: number;
  /** With 0, there is only the store `minutes`, with two recorded hours and hourly backups. */
  readonly days: number;
  /** How many steps this run may take. */
  readonly maxSteps: number;
}

/** @returns undefined if steps are left */
export async function buildStores(
  folder: string,
  { megabytes, days, maxSteps }: Options,
): Promise<Stores | undefined> {
  const file = path.join(folder, 'steps.json');
  const results = (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}) as Record<string, unknown>;
  const unfinished = new Error('steps are left');
  let stepsLeft = maxSteps;
  const step = async <T>(name: string, work: () => T | Promise<T>): Promise<T> => {
    if (name in results) return results[name] as T;
    if (stepsLeft-- <= 0) throw unfinished;
    console.log(`  preparing: ${name}`);
    results[name] = (await work()) ?? null;
    writeFileSync(file, JSON.stringify(results));
    return results[name] as T;
  };
  const inFolder = (name: string): string => path.join(folder, name);
  try {
    const recordedHours = days === 0 ? RECORDED_HOURS.slice(0, 2) : RECORDED_HOURS;
    const { endMs, ...recording } = await step('recording', async () => ({
      ...(await recordHistory(folder, megabytes, recordedHours)),
      endMs: Date.now() - (Date.now() % DAY_MS),
    }));
    const hours = Math.max(recordedHours.length, 24 * days);
    const minutes = { startMs: endMs - hours * HOUR_MS, recordedFrom: 0, hourStarts: recording.hourStarts };
    const weeks = {
      minutes,
      ...(days > 0 && { seconds: { ...minutes, recordedFrom: hours - recordedHours.length } }),
    };
    for (const [name, week] of Object.entries(weeks)) {
      await step(name, () =>
        linkStore(
          inFolder('recorded'),
          inFolder(name),
          (object) => !/^followed\/|\/snapshots\//.test(object),
        ),
      );
      const [recorded, target] = [await openCluster(inFolder('recorded')), await openCluster(inFolder(name))];
      let progress: Progress = {};
      for (let from = 0; from < hours; from += 24) {
        const until = Math.min(hours, from + 24);
        const everyMs = name === 'seconds' && until === hours ? 1000 : 60_000;
        progress = await step(`${name}, hours ${from} to ${until}`, () =>
          generateHours(recorded, { target, folder: inFolder(name) }, week, {
            from,
            until,
            everyMs,
            progress,
          }),
        );
      }
      await step(`${name}-pruned`, () => pruneCopy(inFolder(name), inFolder(`${name}-pruned`)));
    }
    if (days > 0)
      await step('day', () => {
        linkStore(inFolder('seconds'), inFolder('day'), (object) => !isDatedUpTo(object, endMs - DAY_MS));
        linkStore(inFolder('day'), inFolder('no-log'), (object) => !object.startsWith('followed/'));
      });
    return { ...recording, weeks, endMs };
  } catch (error) {
    if (error === unfinished) return undefined;
    throw error;
  }
}

export async function openCluster(folder: string): Promise<Cluster> {
  const store = await openStore(await openStorage(folder));
  return clusterByName(
    store,
    createOwnerRing(await decryptMasterKeysAsOwner(store, { identities: [], passphrases: [PASSPHRASE] })),
    CLUSTER,
  );
}

export function listFiles(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => path.relative(folder, path.join(parentPath, name)));
}

/** Objects never change, so the stores can share their files. */
function linkStore(source: string, target: string, includes: (object: string) => boolean): void {
  rmSync(target, { recursive: true, force: true });
  for (const object of listFiles(source).filter(includes)) {
    mkdirSync(path.dirname(path.join(target, object)), { recursive: true });
    linkSync(path.join(source, object), path.join(target, object));
  }
}

function isDatedUpTo(object: string, timeMs: number): boolean {
  const [time] = /\d{8}t\d{9}z/.exec(object) ?? [];
  return time !== undefined && +parseIdTime(`${time}-`) <= timeMs;
}

/** Runs `forget --keep-last 1`, and `prune` now and some hours later, when it deletes what it has merged. */
async function pruneCopy(source: string, target: string): Promise<void> {
  linkStore(source, target, () => true);
  const cluster = await openCluster(target);
  await applyForgetPlan(await planForget(cluster, { overrides: { option: { retention: { last: 1 } } } }));
  for (const hoursLater of [0, 3]) {
    const now = (): Date => new Date(Date.now() + hoursLater * HOUR_MS);
    const storage = { ...cluster.store.storage, now: () => Promise.resolve(now()) };
    await prune({ ...cluster.store, storage }, cluster.ring, {
      now,
      overrides: { option: { recoveryWindowMs: 30 * DAY_MS } },
    });
  }
}
