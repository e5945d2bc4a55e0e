/* Shows the plan of `setup`, and gets the operator's consent. */
import { askForConsent, formatFields, formatNameList, suggestCommand } from '@etcd-kloset/errors';
import { nameCredentialsFile } from '@etcd-kloset/restore';
import { redactUrl, toPortableAddress } from '@etcd-kloset/storage';
import { detectStorageKind, isBucketAddress } from '@etcd-kloset/storage/backends';
import { buildS3Policy, type S3Policy } from '@etcd-kloset/storage/s3-access';
import { addSecondStoreToPolicy, findPolicyScope, formatPolicy } from './host-policy.ts';
import { hasStoreConfigured } from './hosts.ts';
import { type ClusterMember } from './inspect-host.ts';
import { listMembersNotAmongHosts, type Plan, type PlannedHost } from './plan.ts';
import {
  deletionNotAgreedError,
  describeRiskWithoutObjectLock,
  describeLock,
  mayHostsPrune,
  needsConsentToDelete,
} from './protection.ts';
import { describeSecondStore } from './second-store.ts';
import { type Session } from './session.ts';
import { describePlannedPolicies } from './plan-policy.ts';
import { sharesAccessKey } from './store-access.ts';
import { describeMonthlyCost } from './monthly-cost.ts';
import { describeStoreEstimate, estimateStore } from './store-growth.ts';

/**
 * @returns the plan with the operator's answers
 * @throws SetupError `setup.not-agreed`
 */
export async function confirmPlan(session: Session, proposed: Plan): Promise<Plan> {
  const plan = needsConsentToDelete(proposed.protection)
    ? await requireConsentToDelete(session, proposed)
    : proposed;
  await session.confirm(formatPlan(plan));
  return plan;
}

/**
 * Requires the operator's consent that the hosts may delete from the store. `--yes` does not give this consent, because
 * it was typed before the risk was known.
 */
async function requireConsentToDelete({ options, report, ask }: Session, plan: Plan): Promise<Plan> {
  report.explain(describeRiskWithoutObjectLock(plan.protection, detectStorageKind(plan.address)!));
  if (options.yes !== true && (await askForConsent(ask, 'Let the hosts delete backups? Type yes: ')))
    return { ...plan, protection: { ...plan.protection, isDeleteAllowed: true } };
  const hostS3Policy = buildHostS3Policy(plan);
  if (hostS3Policy === undefined) throw deletionNotAgreedError();
  throw deletionNotAgreedError(
    'Otherwise create an access key with this IAM policy, and give its file to --host-credentials:',
    formatPolicy(hostS3Policy),
  );
}

/** The least-privilege policy for the hosts' credentials. Only S3 has one. */
export function buildHostS3Policy({
  address,
  protection,
  bucket,
  survey,
  cluster,
  secondStore,
  hosts,
}: Plan): S3Policy | undefined {
  if (detectStorageKind(address) !== 's3') return undefined;
  const policy = buildS3Policy(
    address,
    {
      locks: protection.lock !== undefined,
      deletes: mayHostsPrune(protection),
      scope: findPolicyScope(survey.keys, cluster),
    },
    bucket,
  );
  const { address: first, secondAddress: second = '' } = hosts[0]!.access;
  return secondStore && sharesAccessKey(first, second)
    ? addSecondStoreToPolicy(policy, secondStore.address)
    : policy;
}

/** The command that installs retention on another machine, if the hosts do not apply it. */
export function suggestRetentionSetupCommand({ address, cluster, protection }: Plan): string | undefined {
  if (mayHostsPrune(protection)) return undefined;
  const options = {
    retentionOnly: true,
    ssh: 'MACHINE',
    store: toPortableAddress(address),
    cluster,
    hostCredentials: nameCredentialsFile(detectStorageKind(address)),
  };
  return suggestCommand('setup', [], options);
}

function formatPlan(plan: Plan): string {
  const {
    role,
    hosts,
    address,
    survey: storeSurvey,
    cluster,
    protection,
    retention: retentionArguments,
    channels,
  } = plan;
  const { newKeyFiles } = storeSurvey;
  const leftOutMemberNames = listMembersNotAmongHosts(hosts.map(({ member }) => member));
  const newOrExistingClusterNote = storeSurvey.clusters.includes(cluster ?? '')
    ? 'its backups continue'
    : 'new in the store';
  const hours = Math.floor((plan.policies[0]?.policy.snapshotIntervalMs ?? 0) / 3_600_000);
  const load = hosts.find(({ member }) => member?.load !== undefined)?.member?.load;
  const intervalPhrase = hosts[0]!.interval === undefined ? '' : ` every ${hosts[0]!.interval}`;
  const { origin } = hosts[0]!.access;
  const credentialOriginLabels = { kept: 'those that the hosts have', given: 'those of --host-credentials' };
  return [
    'Plan:',
    formatFields([
      ['store', `${toPortableAddress(address)} (${storeSurvey.keys === undefined ? 'new' : 'exists'})`],
      ['second store', plan.secondStore && describeSecondStore(plan.secondStore)],
      ['cluster', role === 'retention' ? (cluster ?? 'all') : `${cluster!} (${newOrExistingClusterNote})`],
      ['owner key', newKeyFiles.length === 0 ? undefined : `${formatNameList(newKeyFiles)} (new)`],
      ...hosts.map((host): [string, string] => [host.name, describePlannedHostChanges(host, plan)]),
      [
        'left out',
        leftOutMemberNames.length === 0
          ? undefined
          : `${formatNameList(leftOutMemberNames)}, which this run does not change`,
      ],
      [
        'backups',
        role === 'retention'
          ? undefined
          : `a snapshot every ${hours > 1 ? `${hours} hours` : 'hour'} and continuous backup${intervalPhrase}, by one host at a time`,
      ],
      [
        'retention',
        mayHostsPrune(protection)
          ? `now and every day: forget ${retentionArguments.join(' ')} --prune`
          : `not on these hosts; the policy is ${retentionArguments.join(' ')}`,
      ],
      ...describePlannedPolicies(plan.policies),
      ['protection', describeLock(protection)],
      ['size', load && describeStoreEstimate(estimateStore(plan.policies[0]!.policy, load))],
      [
        'cost',
        role === 'member' && isBucketAddress(address)
          ? describeMonthlyCost(
              hosts.length + leftOutMemberNames.length,
              plan.policies[0]?.policy.followIntervalMs,
            )
          : undefined,
      ],
      ['credentials', origin && credentialOriginLabels[origin]],
      ['notify', channels.length === 0 ? 'nobody' : formatNameList(channels.map(({ name }) => name))],
    ]),
    '',
  ].join('\n');
}

function describeMember({ kind, name, isApiServerOnly, variables }: ClusterMember): string {
  if (kind === undefined) return `etcd at ${variables['ETCDCTL_ENDPOINTS']!}`;
  return isApiServerOnly === true ? 'API server' : `${kind} member ${name}`;
}

function describePlannedHostChanges(host: PlannedHost, { address, cluster }: Plan): string {
  const { member, program, variables, settings } = host;
  const [oldStoreAddress, oldClusterName] = [
    variables['ETCD_KLOSET_STORE'],
    variables['ETCD_KLOSET_CLUSTER'],
  ];
  return [
    member && describeMember(member),
    { missing: 'install the program', different: 'replace the program', current: undefined }[program.state],
    !hasStoreConfigured(host)
      ? 'install the units'
      : settings === undefined
        ? 'adopt its installation'
        : 'update the units',
    oldStoreAddress &&
      redactUrl(oldStoreAddress) !== redactUrl(host.access.address) &&
      `LEAVE THE STORE ${redactUrl(oldStoreAddress)} for ${redactUrl(address)}`,
    oldClusterName && cluster && oldClusterName !== cluster && `STOP USING THE NAME ${oldClusterName}`,
  ]
    .filter((part) => typeof part === 'string' && part !== '')
    .join('; ');
}
