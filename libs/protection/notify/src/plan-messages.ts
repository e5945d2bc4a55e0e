/*
 * Turns the changes of a channel's incidents into messages. The functions have no side effects.
 *
 * Invariants:
 * - The incidents of a shared cause form a group, which has one key. Its first incident is sent at once, the later ones
 *   are only recorded, and one resolution follows the end of the last.
 * - A group takes no further incident once there is a sign that its cause has ended, so that it hides no new failure.
 * - Each channel has its own groups, so a team is told of its own clusters whatever other channels have received.
 */
import { isDeepStrictEqual } from 'node:util';
import { formatTruncatedList, groupClustersByScope, type SharedCause } from '@etcd-kloset/health';
import { HOUR_MS } from '@etcd-kloset/timing';
import { type ChannelSettings, receivesCloudEvents } from './channel-settings.ts';
import {
  type Change,
  getOccurrenceKey,
  listIncidentChangesToSend,
  type Situation,
} from './compare-incidents.ts';
import { buildDedupKey } from './payloads.ts';
import { type NotifiedIncident } from './state.ts';

interface MessagePlan {
  /** The channel's incidents, including the changes that need no message. */
  readonly told: readonly NotifiedIncident[];
  /** The changes of each message. Resolutions come first. */
  readonly messages: readonly (readonly Change[])[];
}

/** If a round has more than this many messages of one kind, Slack, Teams and e-mail channels get one combined message. */
const MAX_SEPARATE_MESSAGES = 3;
/** An incident that begins this long after the last one of a group is reported on its own. */
const MAX_GAP_MS = HOUR_MS;

export function planMessages(
  situation: Situation,
  channel: ChannelSettings,
  notifiedIncidents: readonly NotifiedIncident[],
): MessagePlan {
  // A program gets every incident.
  if (receivesCloudEvents(channel.format)) {
    const changes = listIncidentChangesToSend(situation, channel, notifiedIncidents);
    return { told: notifiedIncidents, messages: changes.map((change) => [change]) };
  }
  const previous = releaseChangedCauses(situation, notifiedIncidents);
  const changes = listIncidentChangesToSend(situation, channel, previous.filter(isOpen));
  const resolved = new Set(changes.flatMap(({ incident, isResolution }) => (isResolution ? incident : [])));
  const remaining = previous.map((each) => (resolved.has(each) ? { ...each, hasEnded: true } : each));
  const groups = Map.groupBy(remaining, ({ dedupKey }) => dedupKey);
  const endedGroups = [...groups.values()].filter((group) => !group.some(isOpen));
  const scopes = new Scopes(situation, channel);
  const opened = assignGroups(
    changes.flatMap(({ incident, isResolution }) => (isResolution ? [] : incident)),
    remaining,
    scopes,
    channel,
  );
  const { silent = [], sent = [] } = Object.groupBy(
    Map.groupBy(opened, ({ dedupKey }) => dedupKey).values(),
    (incidents) =>
      incidents.every((each) => isCovered(each, groups.get(each.dedupKey))) ? 'silent' : 'sent',
  );
  const messages = [
    ...endedGroups.map((group) => group.map((incident) => ({ incident, isResolution: true }))),
    ...sent.map((group) =>
      nameOtherClusters(group, scopes).map((incident) => ({ incident, isResolution: false })),
    ),
  ];
  return {
    told: addIncidents(remaining, silent.flat()),
    messages: channel.format === 'pagerduty' ? messages : combineMessagesOfOneKind(messages),
  };
}

/** Records incidents as open in a channel, in place of their earlier versions. */
export function addIncidents(
  told: readonly NotifiedIncident[],
  incidents: readonly NotifiedIncident[],
): NotifiedIncident[] {
  const keys = new Set(incidents.map(getOccurrenceKey));
  return [...told.filter((each) => !isOpen(each) || !keys.has(getOccurrenceKey(each))), ...incidents];
}

/** The clusters that shared causes can affect. Most rounds do not ask, so they are grouped on demand. */
class Scopes {
  readonly #situation: Situation;
  readonly #channel: ChannelSettings;
  #clustersByScope: ReturnType<typeof groupClustersByScope> | undefined;

  constructor(situation: Situation, channel: ChannelSettings) {
    this.#situation = situation;
    this.#channel = channel;
  }

  /** The names of those that the channel covers. */
  listNames(cause: SharedCause): string[] {
    return this.#list(cause).flatMap(({ name }) =>
      this.#channel.selects?.(this.#situation.labels.get(name) ?? {}, name) === false ? [] : name,
    );
  }

  /** Whether the cause was over at some point, as a backup of any of its clusters or the problem list shows. */
  hasRecovered(cause: SharedCause, since: string): boolean {
    return (
      this.#list(cause).some(({ backups }) => (backups?.latest?.time ?? '') > since) ||
      this.#situation.problemList.problems.some(
        ({ sharedCause, endedAt = '' }) => endedAt > since && isDeepStrictEqual(sharedCause, cause),
      )
    );
  }

  #list({ scope }: SharedCause): NonNullable<Situation['clusters']> {
    return (this.#clustersByScope ??= groupClustersByScope(this.#situation.clusters ?? [])).get(scope) ?? [];
  }
}

function isOpen({ hasEnded }: NotifiedIncident): boolean {
  return hasEnded !== true;
}

/** An incident whose cause has changed leaves its group, and is then reported on its own, unless it was the only member. */
function releaseChangedCauses(
  { problemList }: Situation,
  told: readonly NotifiedIncident[],
): NotifiedIncident[] {
  const problemsByOccurrence = new Map(
    problemList.problems.map((each) => [`${each.id} ${each.since}`, each]),
  );
  const groups = Map.groupBy(told, ({ dedupKey }) => dedupKey);
  return told.map((incident) => {
    const { sharedCause, dedupKey } = incident;
    const problem = problemsByOccurrence.get(getOccurrenceKey(incident));
    if (
      sharedCause === undefined ||
      problem === undefined ||
      isDeepStrictEqual(problem.sharedCause, sharedCause)
    )
      return incident;
    return groups.get(dedupKey)!.length === 1
      ? { ...incident, sharedCause: undefined }
      : { ...incident, hasEnded: true };
  });
}

/** Gives each new incident with a shared cause the key of the group that takes it, or of a new group. */
function assignGroups(
  incidents: readonly NotifiedIncident[],
  told: readonly NotifiedIncident[],
  scopes: Scopes,
  { source }: ChannelSettings,
): NotifiedIncident[] {
  const toKey = ({ sharedCause }: NotifiedIncident): string => JSON.stringify(sharedCause ?? null);
  const openOccurrences = new Set(told.filter(isOpen).map(getOccurrenceKey));
  const { others = [], joining = [] } = Object.groupBy(incidents, (each) =>
    each.sharedCause === undefined || openOccurrences.has(getOccurrenceKey(each)) ? 'others' : 'joining',
  );
  const toldByCause = Map.groupBy(told, toKey);
  const joined = [...Map.groupBy(joining, toKey)].flatMap(([key, newcomers]) => {
    const first = newcomers[0]!;
    const group = [...Map.groupBy(toldByCause.get(key) ?? [], ({ dedupKey }) => dedupKey).values()].find(
      (members) => {
        const starts = members.map(({ data }) => data.since).sort();
        return (
          members.every(isOpen) &&
          Date.parse(first.data.since) - Date.parse(starts.at(-1)!) <= MAX_GAP_MS &&
          !scopes.hasRecovered(first.sharedCause!, starts[0]!)
        );
      },
    );
    const dedupKey = group?.[0]!.dedupKey ?? buildDedupKey(source, `${key} ${getOccurrenceKey(first)}`);
    return newcomers.map((each) => ({ ...each, dedupKey }));
  });
  const byOccurrence = new Map([...others, ...joined].map((each) => [getOccurrenceKey(each), each]));
  return incidents.map((each) => byOccurrence.get(getOccurrenceKey(each))!);
}

/** Whether the channel has certainly received another incident of the group that is as severe. */
function isCovered(incident: NotifiedIncident, group: readonly NotifiedIncident[] = []): boolean {
  return (
    incident.sharedCause !== undefined &&
    group.some(
      (each) => isOpen(each) && each.isUnconfirmed !== true && each.data.severity === incident.data.severity,
    )
  );
}

/** The first message of a group names the clusters that will get none, so that their owners learn of the cause. */
function nameOtherClusters(group: readonly NotifiedIncident[], scopes: Scopes): readonly NotifiedIncident[] {
  const [first, ...rest] = group as [NotifiedIncident, ...NotifiedIncident[]];
  const reportedNames = new Set(group.flatMap(({ data }) => data.clusters));
  const names = first.sharedCause
    ? scopes.listNames(first.sharedCause).filter((name) => !reportedNames.has(name))
    : [];
  if (names.length === 0) return group;
  const sentence = `No further message follows if these clusters fail for the same reason: ${formatTruncatedList(names, 20)}.`;
  return [{ ...first, data: { ...first.data, remedy: `${first.data.remedy} ${sentence}` } }, ...rest];
}

/** Different recovery commands are never combined. */
function combineMessagesOfOneKind(messages: readonly Change[][]): Change[][] {
  const messagesByKind = Map.groupBy(messages, ([change]) => {
    const { code, severity, command, instructions } = change!.incident.data;
    return change!.isResolution ? code : `${code} ${severity} ${command ?? instructions ?? ''}`;
  });
  return [...messagesByKind.values()].flatMap((ofKind) =>
    ofKind.length > MAX_SEPARATE_MESSAGES ? [ofKind.flat()] : ofKind,
  );
}
