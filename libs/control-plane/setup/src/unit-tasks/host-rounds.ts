/* In each round, a host tests itself, finds its role in the roster, and monitors the cluster if that role requires it. */
import { isDeepStrictEqual } from 'node:util';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type Cluster, createMonitoringRecordPoller, updateMonitoringRecord } from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { MINUTE_MS } from '@etcd-kloset/timing';
import {
  hasOpenFailure,
  monitorCluster,
  type MonitoringOutcome,
  notifyChannelsOfUnitOutcome,
  reportUnusableStore,
} from './notifications.ts';
import { type HostFacts, probeHost } from './probe-host.ts';
import {
  addHost,
  findInstalledHost,
  isOtherHostReady,
  listMemberFaults,
  markDepartures,
  parseRoster,
  recordMembership,
  type Roster,
  ROSTER_TOPIC,
  withoutActiveHost,
} from './roster.ts';
import { RosterReader } from './roster-reader.ts';
import { openStateFile } from './state-files.ts';
import { findDeadline, findTakeoverReason, readSegmentDueTime, type StandbyEvidence } from './takeover.ts';
import { type UnitContext } from './unit-context.ts';

/** A standby host monitors this often, so that an intruder on the active host cannot stop all monitoring. */
const STANDBY_MONITORING_MS = 10 * MINUTE_MS;
/** While the active host fails, a standby host monitors often enough for the grace time of a heartbeat. */
const RELIEF_MONITORING_MS = 3 * MINUTE_MS;
/** A host keeps monitoring for this long after it was blocked, because another host can overwrite its withdrawal. */
const WITHDRAWAL_MS = 2.5 * MINUTE_MS;

export interface Round extends MonitoringOutcome {
  readonly role: 'active' | 'standby' | 'departed';
  readonly facts: HostFacts;
  readonly isStoreUnreachable?: boolean;
}

interface RoundOptions {
  /** Only a process that can run the follower takes over. Any other always monitors. */
  readonly canFollow: boolean;
  readonly hasFollowerFailed?: boolean;
  readonly skipsMonitoring?: boolean;
}

export class HostRounds {
  readonly #context: UnitContext;
  readonly #rosterReader: RosterReader;
  readonly #pollNotifierState = createMonitoringRecordPoller('notified');
  #roster: Roster = { installed: [] };
  #answeringIds: readonly string[] = [];
  #segmentDueMs = 0;
  #replacement: StandbyEvidence['replacement'];
  #blockedAtMs = 0;
  #monitoredAtMs = 0;
  #hadOutage = false;

  constructor(context: UnitContext) {
    this.#context = context;
    this.#rosterReader = new RosterReader(context);
  }

  /** For how much longer another host is known to work. It is 0 on the active host. */
  get standbyMs(): number {
    const nowMs = Date.now();
    return this.#isActive ? 0 : Math.max(0, findDeadline(this.#roster, this.#segmentDueMs, nowMs) - nowMs);
  }

  /** Whether segments arrive, as far as a standby host has seen. */
  get isChangeLogCurrent(): boolean {
    return Date.now() < this.#segmentDueMs;
  }

  get #isActive(): boolean {
    return this.#roster.host === this.#context.settings.name;
  }

  async run(options: RoundOptions): Promise<Round> {
    const context = this.#context;
    const facts = await probeHost(context);
    let outcome: Omit<Round, 'role' | 'facts'> = { hasSucceeded: true };
    // The host remembers its departure, so that it stays quiet after its credentials or its key are revoked.
    const departureFile = openStateFile(context, 'departed');
    const hadDeparted = (await departureFile.load())?.toString() === 'true';
    let hasDeparted = hadDeparted && facts.members === undefined;
    try {
      if (!hasDeparted)
        await this.#rosterReader.withRoster(async (roster, cluster, name) => {
          await this.#findRole(cluster, roster, facts, options);
          hasDeparted =
            facts.members === undefined &&
            findInstalledHost(this.#roster, facts.host)?.leftAtMs !== undefined;
          if (!hasDeparted) outcome = await this.#work(cluster, name, facts, options);
        });
    } catch (error) {
      if (!isKlosetError(error) || context.signal.aborted) throw error;
      context.report.warn(describeError(error));
      this.#hadOutage = error.retryable;
      outcome = { hasSucceeded: false, isStoreUnreachable: error.retryable };
      // Without the store, a host cannot know whether another has reported the outage.
      if ((!options.canFollow || this.standbyMs === 0) && options.skipsMonitoring !== true)
        await reportUnusableStore(context, error);
    }
    if (hasDeparted !== hadDeparted) await departureFile.save(String(hasDeparted));
    if (!hasDeparted) return { role: this.#isActive ? 'active' : 'standby', facts, ...outcome };
    if (!hadDeparted || !options.canFollow)
      context.report.note(`${facts.host} has left the cluster, so its units do nothing`);
    return { role: 'departed', facts, hasSucceeded: await notifyChannelsOfUnitOutcome(context, undefined) };
  }

  async #findRole(
    cluster: Cluster,
    storedRoster: Roster,
    facts: HostFacts,
    { canFollow }: RoundOptions,
  ): Promise<void> {
    const { report } = this.#context;
    const { host: previousHost, fault: previousFault } = this.#roster;
    this.#roster = storedRoster;
    if (canFollow && !this.#isActive) {
      if (previousHost === facts.host)
        this.#replacement = { atMs: Date.now(), wasFailing: previousFault === 'failing' };
      if (!this.isChangeLogCurrent) this.#segmentDueMs = await readSegmentDueTime(cluster);
    }
    const answeringIds =
      facts.members?.flatMap(({ id, isAnswering }) => (isAnswering ? id : [])) ?? this.#answeringIds;
    const evidence = {
      facts,
      // After an outage, the active host gets one round to store its buffered changes, which etcd may have compacted.
      segmentDueMs: this.#hadOutage ? Infinity : this.#segmentDueMs,
      lostMemberIds: this.#answeringIds.filter((id) => !answeringIds.includes(id)),
      replacement: this.#replacement,
      nowMs: Date.now(),
    };
    this.#answeringIds = answeringIds;
    this.#hadOutage = false;
    let reason: string | undefined;
    await this.#updateRoster(cluster, (roster) => {
      reason = canFollow && roster.host !== facts.host ? findTakeoverReason(roster, evidence) : undefined;
      return addHost(
        reason === undefined
          ? roster
          : { ...withoutActiveHost(roster), host: facts.host, atMs: evidence.nowMs },
        facts,
      );
    });
    if (!canFollow || this.#roster.host === previousHost) return;
    report.note(
      this.#isActive
        ? `${facts.host} is the active host${reason === undefined ? '' : `, because ${reason}`}`
        : `standing by for ${this.#roster.host ?? 'no host'}`,
    );
  }

  async #work(
    cluster: Cluster,
    name: string,
    facts: HostFacts,
    options: RoundOptions,
  ): Promise<MonitoringOutcome> {
    const context = this.#context;
    const nowMs = Date.now();
    if (facts.obstacle !== undefined) {
      context.report.warn(`this host cannot take a backup: ${facts.obstacle.message}`);
      this.#blockedAtMs = nowMs;
    }
    const isStandby = options.canFollow && this.standbyMs > 0;
    // Standby hosts do not judge the members, because hosts with different views would keep correcting each other.
    const members = isStandby ? undefined : facts.members;
    if (members !== undefined)
      await this.#updateRoster(cluster, (roster) =>
        recordMembership(markDepartures(roster, members, nowMs), members, nowMs),
      );
    const intervalMs = this.#roster.fault === 'failing' ? RELIEF_MONITORING_MS : STANDBY_MONITORING_MS;
    const isMonitoringDue =
      !isStandby ||
      Math.abs(nowMs - this.#monitoredAtMs) >= intervalMs - MINUTE_MS / 2 ||
      nowMs - this.#blockedAtMs < WITHDRAWAL_MS ||
      (await hasOpenFailure(context));
    let outcome: MonitoringOutcome = { hasSucceeded: true };
    if (isMonitoringDue && options.skipsMonitoring !== true) {
      // The hosts of an etcd that only its endpoints describe stand for no member, so no member lacks an installation.
      const memberFaults =
        members &&
        listMemberFaults(this.#roster, members, nowMs).filter(
          ({ fault }) => fault === 'down' || context.settings.isEndpointOnly !== true,
        );
      const probe = { ...facts, memberFaults };
      outcome = await monitorCluster(context, cluster, {
        name,
        probe,
        isStandby,
        pollNotifierState: this.#pollNotifierState,
      });
      this.#monitoredAtMs = nowMs;
    }
    const isFailing = !outcome.hasSucceeded || options.hasFollowerFailed === true;
    const fault = facts.obstacle !== undefined ? 'blocked' : isFailing ? 'failing' : undefined;
    if (options.canFollow)
      await this.#updateRoster(cluster, (roster) =>
        roster.host === facts.host && roster.fault !== fault ? { ...roster, fault } : roster,
      );
    // A blocked host leaves a requested backup to the active one, unless that is blocked too.
    return facts.obstacle !== undefined && isOtherHostReady(this.#roster, facts.host)
      ? { ...outcome, request: undefined }
      : outcome;
  }

  /** Stores a change atomically. A store that rejects it must still be monitored, so that is only logged. */
  async #updateRoster(cluster: Cluster, change: (roster: Roster) => Roster): Promise<void> {
    const findChange = (roster: Roster): Roster | undefined => {
      const changed = change(roster);
      return isDeepStrictEqual(changed, roster) ? undefined : changed;
    };
    if (findChange(this.#roster) === undefined) return;
    try {
      this.#roster = parseRoster(
        await updateMonitoringRecord(cluster, ROSTER_TOPIC, (record) => findChange(parseRoster(record))),
      );
    } catch (error) {
      if (!isStorageError(error)) throw error;
      this.#context.report.warn(`the roster of the hosts was not updated: ${error.message}`);
    }
  }
}
