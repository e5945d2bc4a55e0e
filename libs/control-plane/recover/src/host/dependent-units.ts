/*
 * systemd stops the units that depend on etcd together with it, but does not start them with it. A state file lists them
 * until they are started, so that a resumed recovery, an undo and a rejoin all find them.
 */
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { type HostFiles, readOptionalFile } from '@etcd-kloset/hosts';
import { pollUntil } from '@etcd-kloset/timing';
import { type HostContext } from '../host-context.ts';
import { STATE_FOLDER } from '../host-folders.ts';
import { writeStateFile } from './journal.ts';
import { runOnHost } from './run-on-host.ts';

const STATE_FILE = 'stopped-units.txt';
/** The reverse of Requires=, Requisite=, BindsTo=, PartOf= and StopPropagatedFrom=. */
const STOP_RELATIONS = ['RequiredBy', 'RequisiteOf', 'BoundBy', 'ConsistsOf', 'PropagatesStopTo'];
const PROPERTIES = [...STOP_RELATIONS, 'ActiveState', 'Job', 'Type', 'Result'];
/** Twice systemd's default limit for a start, because a unit may first wait for etcd. */
const START_MS = 180_000;

type Context = Pick<HostContext, 'hostFileSystem' | 'signal'>;
type UnitProperties = Readonly<Partial<Record<string, string>>>;

interface DependentUnits {
  /** The units that run, or that an unfinished recovery has stopped. */
  readonly running: readonly string[];
  /** The services that something else has stopped. */
  readonly stopped: readonly string[];
  /** Why the lists may be incomplete. */
  readonly error: string | undefined;
}

export async function findDependentUnits(
  { hostFileSystem, signal }: Context,
  etcdUnit: string,
): Promise<DependentUnits> {
  const running = new Set(await readRecordedUnits(hostFileSystem));
  const stopped: string[] = [];
  let error: string | undefined;
  const units = new Set([etcdUnit]);
  // The loop also visits the units that it adds.
  for (const unit of units) {
    const properties = await showUnit(unit, signal);
    if (typeof properties === 'string') {
      error = properties;
      continue;
    }
    for (const relation of STOP_RELATIONS)
      for (const name of parseUnitList(properties[relation])) units.add(name);
    if (unit === etcdUnit || running.has(unit)) continue;
    if (isActive(properties) || isStarting(properties)) running.add(unit);
    else if (unit.endsWith('.service') && properties['Type'] !== 'oneshot') stopped.push(unit);
  }
  return { running: [...running].sort(), stopped: stopped.sort(), error };
}

/** Records the units that are about to stop with etcd, and returns them. */
export async function recordDependentUnits(context: Context, etcdUnit: string): Promise<readonly string[]> {
  const { running } = await findDependentUnits(context, etcdUnit);
  if (running.length > 0) await writeStateFile(context.hostFileSystem, STATE_FILE, `${running.join('\n')}\n`);
  return running;
}

/**
 * Starts the recorded units.
 *
 * @param waits must be false if etcd may have no quorum, because the units cannot finish starting then
 * @returns the units that did not start
 */
export async function startDependentUnits(
  { hostFileSystem, report, signal }: HostContext,
  waits: boolean,
): Promise<string[]> {
  const units = await readRecordedUnits(hostFileSystem);
  const failed = new Set<string>();
  for (const unit of units)
    if (!(await runOnHost('systemctl', ['start', '--no-block', unit], signal)).ok) failed.add(unit);
  for (const unit of waits ? units : []) {
    report.waitingFor(`${unit} is starting`);
    const outcome = await pollUntil(() => readStartOutcome(unit, signal), {
      intervalMs: 250,
      timeoutMs: START_MS,
      onTimeout: () => 'failed' as const,
      signal,
    });
    if (outcome === 'failed') failed.add(unit);
  }
  await rm(path.join(hostFileSystem.root, STATE_FOLDER, STATE_FILE), { force: true });
  return [...failed];
}

async function readStartOutcome(
  unit: string,
  signal: AbortSignal,
): Promise<'started' | 'failed' | undefined> {
  const properties = await showUnit(unit, signal);
  if (typeof properties === 'string') return 'failed';
  if (isStarting(properties)) return undefined;
  const hasFinished = properties['Type'] === 'oneshot' && properties['Result'] === 'success';
  return isActive(properties) || hasFinished ? 'started' : 'failed';
}

function isActive({ ActiveState: state }: UnitProperties): boolean {
  return state === 'active' || state === 'reloading';
}

/** A unit that waits for etcd is still inactive, but has a job. */
function isStarting({ ActiveState: state, Job: job }: UnitProperties): boolean {
  return state === 'activating' || Number(job) > 0;
}

/** Returns the error message if systemctl fails. */
async function showUnit(unit: string, signal: AbortSignal): Promise<UnitProperties | string> {
  const { ok, stdout, stderr } = await runOnHost(
    'systemctl',
    ['show', `--property=${PROPERTIES.join()}`, unit],
    signal,
  );
  return ok
    ? Object.fromEntries(
        Array.from(stdout.matchAll(/^(\w+)=(.*)$/gm), ([, name, value]) => [name!, value!] as const),
      )
    : stderr;
}

/** systemctl quotes a name that contains a backslash. */
function parseUnitList(text = ''): string[] {
  return (text.match(/[^\s"]+/g) ?? []).map((name) => name.replaceAll('\\\\', '\\'));
}

async function readRecordedUnits({ root }: HostFiles): Promise<string[]> {
  return parseUnitList(await readOptionalFile(path.join(root, STATE_FOLDER, STATE_FILE)));
}
