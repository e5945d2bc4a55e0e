/* Takes over the alerts that release 0.2 opened, so that an upgrade neither repeats them nor leaves them open. */
import { PROBLEM_KINDS, type ProblemCode } from '@etcd-kloset/health';
import { keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { buildDedupKey, listCurrentIncidents, type Round, type NotifiedIncident } from '@etcd-kloset/notify';
import { type SharedState } from './shared-state.ts';

/** Release 0.2 never resolved alerts of these types, so operators closed them by hand. */
const NEVER_RESOLVED =
  /^(cluster\.(gap|mass-deletion)|store\.endangered|snapshot\.found|request\.|thaw\.|webhook\.)/;

/**
 * Imports the open alerts of release 0.2, which kept a Redis hash for each channel. Its fields are `EVENT-TYPE/STORE/CLUSTER`.
 *
 * @returns false if there are such alerts, but the problem list is still too incomplete to match them
 */
export async function tryImportLegacyAlerts(
  { client, prefix }: RedisHandle,
  state: SharedState,
  round: Round,
): Promise<boolean> {
  const { problemList, channels } = round;
  for (const channel of channels) {
    const legacyAlertsRedisKey = keys.webhookState(prefix, channel.name, 'problems');
    const legacyAlertIds = await orRedisError(client.hkeys(legacyAlertsRedisKey));
    if (legacyAlertIds.length === 0) continue;
    const isProblemListIncomplete =
      problemList.hasUnknownClusters === true ||
      problemList.unconfirmed.some(({ status }) => status === 'unknown');
    if (
      problemList.pending.length > 0 ||
      (isProblemListIncomplete && !problemList.problems.some(({ code }) => code === 'store.unavailable'))
    )
      return false;
    const { revision: stateRevision = 0, channels: channelStates = {} } = state.current ?? {};
    const notifiedIncidents = Object.hasOwn(channelStates, channel.name)
      ? [...channelStates[channel.name]!.told]
      : [];
    const unnotifiedIncidents = new Set(
      listCurrentIncidents(round, channel).filter(
        ({ data }) => !notifiedIncidents.some((each) => each.data.problem === data.problem),
      ),
    );
    for (const legacyAlertId of legacyAlertIds) {
      const incident = [...unnotifiedIncidents].find((each) => isSameProblem(legacyAlertId, each));
      if (incident !== undefined) unnotifiedIncidents.delete(incident);
      const incidentData =
        incident?.data ??
        (NEVER_RESOLVED.test(legacyAlertId)
          ? undefined
          : toPlaceholderIncident(legacyAlertId, problemList.time));
      if (incidentData !== undefined)
        notifiedIncidents.push({
          data: incidentData,
          dedupKey: buildDedupKey(channel.source, legacyAlertId),
        });
    }
    await state.save({
      list: problemList,
      revision: stateRevision + 1,
      channels: { ...channelStates, [channel.name]: { told: notifiedIncidents } },
    });
    await orRedisError(client.del(legacyAlertsRedisKey));
  }
  return true;
}

function isSameProblem(
  legacyAlertId: string,
  { data: { code, store, clusters } }: NotifiedIncident,
): boolean {
  const [eventType = '', alertStore, ...clusterNameParts] = legacyAlertId.split('/');
  const isAboutStore = eventType.startsWith('store.') || eventType.startsWith('copy.');
  const matchesStoreOrCluster = isAboutStore
    ? alertStore === store
    : clusters.includes(clusterNameParts.join('/'));
  return matchesStoreOrCluster && PROBLEM_KINDS[code as ProblemCode].events.includes(eventType);
}

/** An incident that matches no problem, so that the next round resolves it. */
function toPlaceholderIncident(legacyAlertId: string, since: string): NotifiedIncident['data'] {
  const [code = ''] = legacyAlertId.split('/');
  return {
    problem: legacyAlertId,
    code,
    title: legacyAlertId,
    severity: 'warning',
    clusters: [],
    since,
    cause: '',
    consequences: [],
    remedy: '',
  };
}
