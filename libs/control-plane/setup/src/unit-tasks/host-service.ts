/* The process of etcd-follow.service. It has a round every minute, and runs the follower while this host is active. */
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeError } from '@etcd-kloset/errors';
import { QUORUM_CONFIRMATION_MS } from '@etcd-kloset/health';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { readConfigurationTime } from '../host-settings.ts';
import { MARKER_FILES } from '../units.ts';
import { takeRequestedBackup } from './backups.ts';
import { HostRounds, type Round } from './host-rounds.ts';
import { type UnitContext } from './unit-context.ts';

/** Runs until the signal is aborted, or until the configuration changes, so that systemd restarts the process with it. */
export async function runHostService(unitContext: UnitContext): Promise<boolean> {
  const ended = new AbortController();
  const context = { ...unitContext, signal: AbortSignal.any([unitContext.signal, ended.signal]) };
  const { environment, report, signal } = context;
  // The units of earlier releases have no such folder. After a package upgrade, their timers still do the monitoring.
  const markerFolder = environment['RUNTIME_DIRECTORY'];
  const configuredAtMs = await readConfigurationTime(environment);
  const rounds = new HostRounds(context);
  const [follower, requestedBackup] = [new BackgroundWork(context), new BackgroundWork(context)];
  try {
    let holdsUnstoredChanges = false;
    for (let isFirst = true; ; isFirst = false) {
      if ((await readConfigurationTime(environment)) !== configuredAtMs) {
        if (!holdsUnstoredChanges) break;
        report.warn(
          'the new configuration applies once the store answers, because a restart would lose the buffered changes. To apply it now, restart this service',
        );
      }
      const startedAt = performance.now();
      // The first round would report that the follower is behind, just before it starts.
      const skipsMonitoring = isFirst || markerFolder === undefined;
      const round = await rounds.run({
        canFollow: true,
        hasFollowerFailed: follower.hasFailed,
        skipsMonitoring,
      });
      const { role, request } = round;
      holdsUnstoredChanges = follower.promise !== undefined && round.isStoreUnreachable === true;
      if (role === 'active') follower.start(context.follow);
      // While no segment arrives, a replaced follower continues. Otherwise hosts could keep interrupting a slow base snapshot.
      else if (role === 'departed' || rounds.isChangeLogCurrent) follower.stop();
      if (request !== undefined) requestedBackup.start(() => takeRequestedBackup(context, request));
      if (markerFolder !== undefined)
        await writeMarkers(markerFolder, round, !skipsMonitoring).catch((error: unknown) =>
          report.warn(describeError(error)),
        );
      const pauseMs =
        round.facts.quorumLoss === undefined
          ? choosePauseMs(performance.now() - startedAt, rounds.standbyMs)
          : QUORUM_CONFIRMATION_MS;
      await sleep(pauseMs, undefined, { signal });
    }
    report.note('the configuration has changed, so the service restarts');
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    ended.abort();
    await Promise.all([follower.promise, requestedBackup.promise]);
  }
  return true;
}

/** A standby host has a round just after the active host's deadline. The random part keeps the standby hosts apart. */
function choosePauseMs(roundMs: number, standbyMs: number): number {
  if (standbyMs > 0 && standbyMs <= MINUTE_MS) return standbyMs + Math.random() * 10_000;
  return Math.max(1000, MINUTE_MS - roundMs);
}

async function writeMarkers(folder: string, { role, facts }: Round, isMonitoring: boolean): Promise<void> {
  const mark = (name: string, exists: boolean): Promise<void> =>
    exists ? writeFile(path.join(folder, name), '') : rm(path.join(folder, name), { force: true });
  await mark(MARKER_FILES.monitoring, isMonitoring);
  await mark(MARKER_FILES.active, role === 'active' && facts.obstacle === undefined);
  await mark(MARKER_FILES.departed, role === 'departed');
}

/** Work that continues during later rounds. Its failure is logged, and does not end the monitoring. */
class BackgroundWork {
  /** Undefined while no work runs. */
  promise: Promise<unknown> | undefined;
  hasFailed = false;
  readonly #context: UnitContext;
  #controller = new AbortController();

  constructor(context: UnitContext) {
    this.#context = context;
  }

  /** Does nothing while earlier work still runs. */
  start(work: (signal: AbortSignal) => Promise<unknown>): void {
    if (this.promise !== undefined) return;
    this.#controller = new AbortController();
    this.hasFailed = false;
    const signal = AbortSignal.any([this.#context.signal, this.#controller.signal]);
    this.promise = work(signal)
      .catch((error: unknown) => {
        this.hasFailed = !signal.aborted;
        this.#context.report.warn(describeError(error));
      })
      .finally(() => (this.promise = undefined));
  }

  stop(): void {
    this.hasFailed = false;
    this.#controller.abort();
  }
}
