import { formatNameList } from '@etcd-kloset/errors';
import { type Cluster } from '@etcd-kloset/kloset';
import { type KnownMember } from '@etcd-kloset/restore';
import { pollUntil } from '@etcd-kloset/timing';
import { type Check, hasFailed } from '../check-result.ts';
import { type EtcdCheck } from '../host/etcd-check.ts';
import { ADMIN_KUBECONFIG, type HostProbes } from '../host/host-probes.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { checkBackups } from './backup-check.ts';
import { type ApiHost, KubernetesChecks } from './kubernetes-checks.ts';

const POLL_MS = 2000;
const REPEAT_NOTE_MS = 5000;
/** A starting cluster answers with errors, which are shown only once the wait has lasted longer than this. */
const NORMAL_WAIT_MS = 60_000;
const TIMEOUT_MS = 300_000;
/**
 * The default timeout if only etcd is checked, because there is no Kubernetes and no backup unit. It is zero, because
 * the caller has usually waited for etcd already.
 */
const ETCD_ONLY_TIMEOUT_MS = 0;

export interface CheckedHost {
  readonly name: string;
  readonly probes: HostProbes;
  /** Undefined on a host that runs only an API server. */
  readonly member: RecoverableMember | undefined;
}

export interface CheckRequest {
  readonly hosts: readonly CheckedHost[];
  /** Old members that are not part of the cluster. They must not run, and their nodes are not waited for. */
  readonly leftBehind: readonly KnownMember[];
  /** The blank hosts that have become control-plane nodes. */
  readonly newNodes?: readonly string[];
  /** The cluster in the store, if a store was given. */
  readonly cluster: Cluster | undefined;
  /** Starts the hosts' backup services as soon as etcd is healthy. */
  readonly startsBackup: boolean;
  /** Set if the caller has not waited until every member serves. */
  readonly isEtcdStarting?: boolean;
  readonly timeoutMs: number | undefined;
}

/** Repeats the checks until none fails or the time is up, and returns their last results. */
export async function pollChecksUntilPassOrTimeout(
  {
    hosts,
    leftBehind: excludedMembers,
    newNodes,
    cluster,
    startsBackup,
    isEtcdStarting = false,
    timeoutMs,
  }: CheckRequest,
  { report, signal }: { readonly report: { note(sentence: string): void }; readonly signal: AbortSignal },
): Promise<Check[]> {
  const [firstApiHost, ...otherApiHosts] = await findApiServerHosts(hosts);
  const excludedMemberNames = excludedMembers.map(({ name }) => name);
  const kubernetesChecker =
    firstApiHost && new KubernetesChecks([firstApiHost, ...otherApiHosts], excludedMemberNames, newNodes);
  const backupUnits = await listBackupServiceUnits(hosts);
  const isEtcdOnly = kubernetesChecker === undefined && backupUnits.length === 0;
  const startMs = Date.now();
  const deadlineMs =
    startMs + (timeoutMs ?? (isEtcdOnly && !isEtcdStarting ? ETCD_ONLY_TIMEOUT_MS : TIMEOUT_MS));
  let etcdCheckResult: EtcdCheck | undefined;
  let lastNotedCheckAndTime = { check: '', at: 0 };
  const runRound = async (): Promise<Check[] | undefined> => {
    const kubernetesCheckResults = (await kubernetesChecker?.run()) ?? [NO_KUBERNETES];
    const isLastRound = Date.now() >= deadlineMs;
    // Hashing and backing up read the whole database, so they wait until Kubernetes has started.
    const isEtcdCheckDue = isLastRound || !kubernetesCheckResults.some(hasFailed);
    if (isEtcdCheckDue && (etcdCheckResult === undefined || hasFailed(etcdCheckResult.check))) {
      etcdCheckResult = await checkEtcdOnHosts(hosts, excludedMembers);
      if (startsBackup && !hasFailed(etcdCheckResult.check))
        await Promise.all(hosts.map(({ probes }) => probes.startBackups()));
    }
    const checkResults =
      etcdCheckResult === undefined
        ? kubernetesCheckResults
        : [
            etcdCheckResult.check,
            ...kubernetesCheckResults,
            await checkBackups(cluster, etcdCheckResult.clusterId, backupUnits),
          ];
    const failedCheck = checkResults.find(hasFailed);
    if (failedCheck === undefined || isLastRound) return checkResults;
    if (
      failedCheck.name !== lastNotedCheckAndTime.check ||
      Date.now() - lastNotedCheckAndTime.at > REPEAT_NOTE_MS
    ) {
      const reason = Date.now() - startMs > NORMAL_WAIT_MS ? `: ${failedCheck.detail}` : '';
      report.note(`waiting for the ${failedCheck.name} check${reason}`);
      lastNotedCheckAndTime = { check: failedCheck.name, at: Date.now() };
    }
    return undefined;
  };
  return pollUntil(runRound, { intervalMs: POLL_MS, signal });
}

const NO_KUBERNETES: Check = {
  name: 'api-server',
  status: 'skipped',
  detail: `no checked host has an API server and ${ADMIN_KUBECONFIG}, so Kubernetes was not checked`,
};

async function findApiServerHosts(hosts: readonly CheckedHost[]): Promise<ApiHost[]> {
  const kubernetesHosts = await Promise.all(
    hosts.map(async ({ name, probes }) => {
      const addresses = await probes.findKubernetes();
      return addresses === undefined ? [] : [{ name, probes, ...addresses }];
    }),
  );
  return kubernetesHosts.flat();
}

async function listBackupServiceUnits(hosts: readonly CheckedHost[]): Promise<string[]> {
  const unitLabelsPerHost = await Promise.all(
    hosts.map(async ({ name, probes }) =>
      (await probes.listBackupUnits()).map((unit) => `${unit.replace(/timer$/, 'service')} on ${name}`),
    ),
  );
  return unitLabelsPerHost.flat();
}

async function checkEtcdOnHosts(
  hosts: readonly CheckedHost[],
  excludedMembers: readonly KnownMember[],
): Promise<EtcdCheck> {
  const firstEtcdHost = hosts.find(({ member }) => member !== undefined);
  if (firstEtcdHost?.member === undefined) {
    const detail = `etcd does not run on ${formatNameList(hosts.map(({ name }) => name))}`;
    return { check: { name: 'etcd', status: 'skipped', detail } };
  }
  const otherMembers = hosts.flatMap(({ member }) =>
    member === undefined || member === firstEtcdHost.member
      ? []
      : [{ id: '', learner: false, name: member.name, peerUrls: member.peerUrls }],
  );
  return firstEtcdHost.probes.checkEtcd({
    host: firstEtcdHost.member,
    others: otherMembers,
    leftBehind: excludedMembers,
  });
}
