/* Takes over the alerts that release 0.2 opened, so that an upgrade neither repeats them nor leaves them open. */
import { PROBLEM_KINDS, type ProblemCode } from '@etcd-kloset/catalog';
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
  const { list: problemList, channels } = round;
  for (const channel of channels) {
    const key = keys.webhookState(prefix, channel.name, 'problems');
    const alerts = await orRedisError(client.hkeys(key));
    if (alerts.length === 0) continue;
    const isIncomplete =
      problemList.hasUnknownClusters === true ||
      problemList.unconfirmed.some(({ status }) => status === 'unknown');
    if (
      problemList.pending.length > 0 ||
      (isIncomplete && !problemList.problems.some(({ code }) => code === 'store.unavailable'))
    )
      return false;
    const { revision = 0, channels: channelStates = {} } = state.current ?? {};
    const notifiedIncidents = Object.hasOwn(channelStates, channel.name)
      ? [...channelStates[channel.name]!.told]
      : [];
    const unnotifiedIncidents = new Set(
      listCurrentIncidents(round, channel).filter(
        ({ data }) => !notifiedIncidents.some((each) => each.data.problem === data.problem),
      ),
    );
    for (const alert of alerts) {
      const incident = [...unnotifiedIncidents].find((each) => isSameProblem(alert, each));
      if (incident !== undefined) unnotifiedIncidents.delete(incident);
      const data =
        incident?.data ??
        (NEVER_RESOLVED.test(alert) ? undefined : toPlaceholderIncident(alert, problemList.time));
      if (data !== undefined)
        notifiedIncidents.push({ data, dedupKey: buildDedupKey(channel.source, alert) });
    }
    await state.save({
      list: problemList,
      revision: revision + 1,
      channels: { ...channelStates, [channel.name]: { told: notifiedIncidents } },
    });
    await orRedisError(client.del(key));
  }
  return true;
}

function isSameProblem(alert: string, { data: { code, store, clusters } }: NotifiedIncident): boolean {
  const [type = '', alertStore, ...remainingParts] = alert.split('/');
  const isAboutStore = type.startsWith('store.') || type.startsWith('copy.');
  const matchesStoreOrCluster = isAboutStore
    ? alertStore === store
    : clusters.includes(remainingParts.join('/'));
  return matchesStoreOrCluster && PROBLEM_KINDS[code as ProblemCode].events.includes(type);
}

/** An incident that matches no problem, so that the next round resolves it. */
function toPlaceholderIncident(alert: string, since: string): NotifiedIncident['data'] {
  const [code = ''] = alert.split('/');
  return {
    problem: alert,
    code,
    title: alert,
    severity: 'warning',
    clusters: [],
    since,
    cause: '',
    consequences: [],
    remedy: '',
  };
}
