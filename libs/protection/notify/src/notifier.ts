/*
 * Notifies channels by comparing the open problems with what each channel was last told.
 *
 * Invariants:
 * - An incident is sent once, again only if its severity rises, and its resolution once. Only an outage that several
 *   notifiers share is repeated, and only to PagerDuty.
 * - The incidents of a shared cause are one message, and one resolution.
 * - A message is recorded after it was delivered. A crash in between repeats it, and never loses it.
 * - A failed delivery is retried in later rounds until its message is outdated, and delays no other channel.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type Problem, type ProblemList } from '@etcd-kloset/health';
import { isKlosetError } from '@etcd-kloset/errors';
import { exponentialDelayMs, createLimiter } from '@etcd-kloset/timing';
import { Channel } from './channel.ts';
import { type ChannelSettings } from './channel-settings.ts';
import { type Situation } from './compare-incidents.ts';
import { planHeartbeat } from './heartbeat.ts';
import { addIncidents, planMessages } from './plan-messages.ts';
import { createReportedTest } from './reported-elsewhere.ts';
import { type ChannelState, type NotifierState, type NotifierStateStore } from './state.ts';
import { type IncidentRecorder, queueIncidentChanges } from './incident-recorders.ts';

export interface Round extends Situation {
  readonly channels: readonly ChannelSettings[];
  /** Whether a heartbeat leaves the problems of clusters to the other channels, so that it can still report dead services. */
  readonly isFleet?: boolean | undefined;
  /** They run after the channels, so that a slow store delays no notification. */
  readonly recorders?: Readonly<Record<string, IncidentRecorder>> | undefined;
}

export interface NotifierOptions {
  /** Called after each attempt to deliver a message or a ping. */
  readonly onAttempt?: (channel: string, failure: { readonly error: unknown } | undefined) => void;
  /** The pause between two messages to one channel. Default: one second, which is the rate limit of Slack. */
  readonly pauseMs?: number;
}

/** A round starts no delivery after this time, so that a long backlog does not delay the next heartbeat. */
const ROUND_MS = 10_000;
const FIRST_RETRY_MS = 5000;
const MAX_RETRY_MS = 5 * 60_000;
const HEARTBEAT_EVERY_MS = 60_000;

export class Notifier {
  readonly #store: NotifierStateStore;
  readonly #options: NotifierOptions;
  readonly #lastPings = new Map<string, { readonly subject: string; readonly at: number }>();

  constructor(store: NotifierStateStore, options: NotifierOptions = {}) {
    this.#store = store;
    this.#options = options;
  }

  /**
   * Runs one round. Rounds must not overlap.
   *
   * @param signal stops the round after the deliveries that have begun, because an aborted one might be repeated
   * @returns whether every channel is up to date
   * @throws the errors of the state store
   */
  async runDeliveryRound(round: Round, signal = new AbortController().signal): Promise<boolean> {
    const { problemList, channels, recorders = {} } = round;
    const loadedState = await this.#store.load();
    let state: NotifierState = { revision: 0, channels: {}, ...loadedState, list: problemList };
    const runSerially = createLimiter(1);
    const saveState = (isChanged: boolean, channelStates = state.channels): Promise<void> => {
      // The state revision is at least the current time, so that it also exceeds the revision of any saved state that
      // could not be loaded.
      const stateRevision = isChanged
        ? Math.max(state.revision + 1, Date.parse(problemList.time))
        : state.revision;
      state = { ...state, revision: stateRevision, channels: channelStates };
      return runSerially(() => this.#store.save(state));
    };
    const queued = queueIncidentChanges(round, Object.keys(recorders), state.recorders);
    if (queued !== undefined) state = { ...state, recorders: queued };
    await saveState(
      queued !== undefined ||
        computeProblemListFingerprint(loadedState?.list) !== computeProblemListFingerprint(problemList),
    );
    const isReportedElsewhere = createReportedTest(round, round.isFleet === true ? channels : [], (name) =>
      findChannelState(state, name),
    );
    const isUpToDatePerChannel = await Promise.all(
      channels.map((settings) => {
        const channelState = findChannelState(state, settings.name);
        const save = (next: ChannelState, isChanged: boolean): Promise<void> =>
          saveState(isChanged, { ...state.channels, [settings.name]: next });
        return settings.format === 'heartbeat'
          ? this.#sendHeartbeatIfDue(round, settings, channelState, isReportedElsewhere, save)
          : this.#deliverChanges(round, settings, channelState, signal, save);
      }),
    );
    for (const [name, record] of Object.entries(recorders)) {
      const { open = [], pending = {} } = state.recorders ?? {};
      const changes = pending[name] ?? [];
      const remaining = changes.length === 0 || signal.aborted ? changes : await record(changes);
      if (isDeepStrictEqual(remaining, changes)) continue;
      state = { ...state, recorders: { open, pending: { ...pending, [name]: remaining } } };
      await saveState(true);
    }
    return isUpToDatePerChannel.every((isUpToDate) => isUpToDate);
  }

  async #deliverChanges(
    round: Round,
    settings: ChannelSettings,
    { told: previouslyTold, retry: retryState }: ChannelState,
    signal: AbortSignal,
    save: (state: ChannelState, isChanged: boolean) => Promise<void>,
  ): Promise<boolean> {
    const now = Date.parse(round.problemList.time);
    const { told, messages } = planMessages(round, settings, previouslyTold);
    let notifiedIncidents = told;
    // Changes that need no message are otherwise saved with the next delivery.
    if (messages.length === 0 && !isDeepStrictEqual(told, previouslyTold))
      await save({ told, retry: retryState }, true);
    if (retryState !== undefined && Date.parse(retryState.at) > now) return messages.length === 0;
    const channel = new Channel(settings);
    const startedAt = performance.now();
    for (const [index, batch] of messages.entries()) {
      if (index > 0) await sleep(this.#options.pauseMs ?? 1000);
      if (signal.aborted || performance.now() - startedAt > ROUND_MS) return false;
      const { isResolution } = batch[0]!;
      const incidents = batch.map(({ incident }) => incident);
      const dedupKeys = new Set(incidents.map(({ dedupKey }) => dedupKey));
      const failure = await this.#awaitAndReportDelivery(
        settings,
        channel.sendIncidents(incidents, isResolution),
      );
      if (failure === undefined) {
        notifiedIncidents = isResolution
          ? notifiedIncidents.filter(({ dedupKey }) => !dedupKeys.has(dedupKey))
          : addIncidents(notifiedIncidents, incidents);
        retryState = undefined;
        await save({ told: notifiedIncidents }, true);
        continue;
      }
      // After a failed delivery to PagerDuty, record the incident as unconfirmed, because PagerDuty may have opened the
      // alert although its response was lost. Resolving it later is safe, because PagerDuty ignores the resolution of
      // an unknown alert.
      const mayHaveOpenedAlert = !isResolution && settings.format === 'pagerduty';
      if (mayHaveOpenedAlert)
        notifiedIncidents = addIncidents(
          notifiedIncidents,
          incidents.map((incident) => ({ ...incident, isUnconfirmed: true })),
        );
      await save(
        { told: notifiedIncidents, retry: planRetry(failure.error, retryState, now) },
        mayHaveOpenedAlert && retryState === undefined,
      );
      return false;
    }
    return true;
  }

  async #sendHeartbeatIfDue(
    round: Round,
    settings: ChannelSettings,
    { heartbeat = { deletions: {} } }: ChannelState,
    isReportedElsewhere: (problem: Problem) => boolean,
    save: (state: ChannelState, isChanged: boolean) => Promise<void>,
  ): Promise<boolean> {
    const { name, every: intervalMs = HEARTBEAT_EVERY_MS } = settings;
    const plan = planHeartbeat(round, settings, heartbeat, isReportedElsewhere);
    if (plan === undefined) return true;
    const subject = JSON.stringify([plan.state.failure, Object.keys(plan.state.deletions)]);
    const roundTimeMs = Date.parse(round.problemList.time);
    const lastPing = this.#lastPings.get(name);
    if (lastPing?.subject === subject && roundTimeMs - lastPing.at < intervalMs) return true;
    this.#lastPings.set(name, { subject, at: roundTimeMs });
    for (const { kind, text } of plan.pings)
      if (
        (await this.#awaitAndReportDelivery(settings, new Channel(settings).ping(kind, text))) !== undefined
      )
        return false;
    if (JSON.stringify(plan.state) !== JSON.stringify(heartbeat))
      await save({ told: [], heartbeat: plan.state }, true);
    return true;
  }

  async #awaitAndReportDelivery(
    { name }: ChannelSettings,
    pendingSend: Promise<void>,
  ): Promise<{ readonly error: unknown } | undefined> {
    const failure = await pendingSend.then(
      () => undefined,
      (error: unknown) => ({ error }),
    );
    this.#options.onAttempt?.(name, failure);
    return failure;
  }
}

/** The number of incidents and resolutions that have not been delivered to a channel yet. */
export function countUndelivered(
  situation: Situation,
  channel: ChannelSettings,
  state: NotifierState,
): number {
  if (channel.format === 'heartbeat') return 0;
  return planMessages(situation, channel, findChannelState(state, channel.name).told).messages.flat().length;
}

function findChannelState({ channels }: NotifierState, name: string): ChannelState {
  return Object.hasOwn(channels, name) ? channels[name]! : { told: [] };
}

/**
 * Serializes the id, start and end of each problem. These parts must be saved when they change, because they cannot be
 * recomputed.
 */
function computeProblemListFingerprint(list: ProblemList | undefined): string {
  return JSON.stringify(list?.problems.map(({ id, since, endedAt }) => [id, since, endedAt]) ?? []);
}

function planRetry(error: unknown, previousRetry: ChannelState['retry'], now: number): ChannelState['retry'] {
  const failureCount = (previousRetry?.failures ?? 0) + 1;
  const retryAfterMs = isKlosetError(error) ? error.context['retryAfterMs'] : undefined;
  const backOffMs = exponentialDelayMs(FIRST_RETRY_MS, MAX_RETRY_MS, failureCount);
  const waitMs = Math.max(backOffMs, typeof retryAfterMs === 'number' ? retryAfterMs : 0);
  return { failures: failureCount, at: new Date(now + waitMs).toISOString() };
}
