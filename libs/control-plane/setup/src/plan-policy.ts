/* Decides which policy `setup` records. The options come first, then the hosts' variables, the stored policy and the defaults. */
import { formatNameList } from '@etcd-kloset/errors';
import {
  type Cluster,
  clusterByName,
  DEFAULT_POLICY,
  DEFAULT_SETUP_POLICY,
  formatPolicyChanges,
  getDeletionPolicy,
  listPolicyChanges,
  mergeRulesKeepingMost,
  type ProtectionPolicy,
  readPolicy,
  recordPolicy,
  type RetentionRules,
  type StoredPolicy,
  withPolicyValues,
} from '@etcd-kloset/kloset';
import {
  formatRetentionPreview,
  planForget,
  previewRetention,
  type RetentionPreview,
  reviveNeededSnapshots,
} from '@etcd-kloset/retention';
import { SetupError } from './errors.ts';
import { FULL_EVERY_VARIABLE } from './full-snapshot-interval.ts';
import { chooseDefaultRetention, listRulesThatHostsApply, withRetentionVariables } from './plan-retention.ts';
import { type Plan } from './plan.ts';
import { type Session, type StoreSurvey } from './session.ts';

export interface PlannedPolicy {
  readonly cluster: string;
  readonly policy: ProtectionPolicy;
  /** See `recordPolicy`. */
  readonly isDelegated: boolean;
  /** Undefined for a new store. */
  readonly preview: RetentionPreview | undefined;
  /** The channels and credentials of the stored policy that this installation lacks. */
  readonly missing: readonly string[];
}

type Installation = Omit<Plan, 'policies' | 'retention'>;

const HOST_CREDENTIALS = '--host-credentials';
const SECRET_VARIABLE = /^(ETCD_KLOSET|ETCDCTL)_(KEY_COMMAND|USER|PASSWORD(_FILE)?)$/;

/** The policy to which the hosts of a cluster return. */
export async function readEarlierPolicy(
  { keys, withStore }: StoreSurvey,
  address: string,
  cluster: string | undefined,
): Promise<ProtectionPolicy | undefined> {
  if (keys === undefined || cluster === undefined) return undefined;
  return withStore(address, async (store) =>
    selectBindingPolicy(await readPolicy(clusterByName(store, keys.ring, cluster)), keys),
  );
}

/** A stronger key takes neither the retention rules nor the lock period from a writer key's policy. */
function selectBindingPolicy(
  stored: StoredPolicy,
  { ring }: Pick<Cluster, 'ring'>,
): ProtectionPolicy | undefined {
  return getDeletionPolicy(stored) ?? (ring.role === 'writer' ? stored.layers.writer : stored.policy);
}

/** Plans the policy of the cluster, or with `--retention-only` that of each cluster which the machine maintains. */
export async function planPolicies(session: Session, installation: Installation): Promise<PlannedPolicy[]> {
  const { survey, address, cluster, hosts } = installation;
  const names = cluster === undefined ? survey.clusters : [cluster];
  if (survey.keys === undefined) {
    const policy = {
      ...buildPolicy(session, installation, undefined),
      retention: chooseDefaultRetention(session, hosts),
    };
    return names.map((name) => ({
      cluster: name,
      policy,
      isDelegated: false,
      preview: undefined,
      missing: [],
    }));
  }
  return survey.withStore(address, async (store, { ring }) => {
    const planned = [];
    for (const name of names)
      planned.push(await planPolicy(session, installation, clusterByName(store, ring, name), name));
    return planned;
  });
}

async function planPolicy(
  session: Session,
  installation: Installation,
  cluster: Cluster,
  name: string,
): Promise<PlannedPolicy> {
  const { options, report } = session;
  const { role, hosts } = installation;
  const stored = await readPolicy(cluster);
  if (stored.rejected.length > 0 && options.retention === undefined)
    throw new SetupError(
      'setup.conflict',
      `the stored policy of ${name} cannot be read: ${stored.rejected[0]!.error.message}`,
      {
        advice: 'Give the retention rules again with --keep options.',
      },
    );
  const earlier = selectBindingPolicy(stored, cluster);
  const appliedRules = mergeAll(listRulesThatHostsApply(session, hosts));
  const knownRules = options.retention ?? mergeAll([appliedRules, earlier?.retention]);
  const keepsAll =
    options.retention === undefined && stored.signer === 'owner' && earlier?.retention === undefined;
  const rules =
    knownRules ?? mergeAll([chooseDefaultRetention(session, hosts), stored.layers.writer?.retention])!;
  let policy: ProtectionPolicy = {
    ...buildPolicy(session, installation, earlier),
    retention: keepsAll ? undefined : withRetentionVariables(session, hosts, rules),
  };
  // Before the first policy, the plan compares with the rules that the hosts apply.
  const before = earlier ?? (appliedRules && { ...policy, retention: appliedRules });
  const removedByDefault =
    role === 'member' && knownRules === undefined
      ? (
          await planForget(cluster, { overrides: { option: { retention: policy.retention } } })
        ).decisions.filter(({ keep }) => !keep).length
      : 0;
  if (removedByDefault > 0) {
    report.warn(
      `the earlier retention rules of ${name} are unknown, and the default ones would remove ${removedByDefault} of its snapshots. All are kept until you run \`setup\` with --keep options`,
    );
    policy = { ...policy, retention: undefined };
  }
  // Another program may apply rules of its own, which must not count as a violation.
  const isDelegated = removedByDefault > 0 || (policy.managedBy !== 'setup' && stored.signer !== 'owner');
  const permitted = await recordPolicy(cluster, policy, { isDelegated, dryRun: true });
  if (permitted.refused.length > 0) {
    report.warn(
      `a stronger key signed the policy of ${name}, so this run does not change ${formatPolicyChanges(permitted.refused)}`,
    );
  }
  const missing =
    earlier && hosts.every(({ settings }) => settings === undefined) ? listMissing(earlier, policy) : [];
  if (permitted.refused.length > 0) policy = permitted.policy;
  const preview = await previewRetention(cluster, (simulated) =>
    recordPolicy(simulated, policy, { isDelegated }),
  );
  return {
    cluster: name,
    policy,
    isDelegated,
    preview: { ...preview, changes: before === undefined ? [] : listPolicyChanges(before, policy) },
    missing,
  };
}

function listMissing(earlier: ProtectionPolicy, { channels, credentials }: ProtectionPolicy): string[] {
  return [
    ...earlier.channels
      .filter((each) => !channels.includes(each))
      .map((each) => `the channel ${each} (${each === 'heartbeat' ? '--heartbeat' : '--notify'})`),
    ...earlier.credentials.filter((each) => !credentials.includes(each)),
  ];
}

function mergeAll(rules: readonly (RetentionRules | undefined)[]): RetentionRules | undefined {
  const given = rules.filter((each) => each !== undefined);
  return given.length === 0 ? undefined : given.reduce(mergeRulesKeepingMost);
}

/** Chooses every setting except the retention rules. */
function buildPolicy(
  session: Session,
  { role, hosts, protection, channels, secondStore }: Installation,
  earlier: ProtectionPolicy | undefined,
): ProtectionPolicy {
  const variables = Object.fromEntries(hosts.toReversed().flatMap((host) => Object.entries(host.variables)));
  const { interval, fullEvery } = hosts[0]!;
  const given = session.parsePolicyVariables({
    ...variables,
    ...(interval && { ETCD_KLOSET_INTERVAL: interval }),
    ...(fullEvery && { [FULL_EVERY_VARIABLE]: fullEvery }),
  });
  // An intruder could have edited the variables, so they never shorten a stored window.
  const recoveryWindowMs = Math.max(
    given.recoveryWindowMs ?? (earlier ?? DEFAULT_POLICY).recoveryWindowMs,
    earlier?.recoveryWindowMs ?? 0,
  );
  if (role === 'retention') return { ...(earlier ?? DEFAULT_POLICY), recoveryWindowMs };
  const base: ProtectionPolicy = earlier?.managedBy === 'setup' ? earlier : DEFAULT_SETUP_POLICY;
  const limits = session.parseStatusPolicy(variables).overrides?.variable;
  const hasOwnCredentials = hosts.some(
    ({ access }) =>
      access.origin === 'given' || (access.origin === 'kept' && base.credentials.includes(HOST_CREDENTIALS)),
  );
  return {
    ...withPolicyValues({ ...base, massDeletion: (earlier ?? base).massDeletion }, limits),
    followIntervalMs: given.followIntervalMs ?? DEFAULT_SETUP_POLICY.followIntervalMs,
    fullEveryMs: given.fullEveryMs,
    recoveryWindowMs,
    lock: protection.lock,
    channels: channels.map(({ name }) => name),
    credentials: [
      ...(hasOwnCredentials ? [HOST_CREDENTIALS] : []),
      ...(secondStore === undefined ? [] : ['--second-store']),
      ...Object.keys(variables).filter((name) => SECRET_VARIABLE.test(name)),
    ],
  };
}

/** Returns the lines of the plan that show how the policies change. */
export function describePlannedPolicies(policies: readonly PlannedPolicy[]): [string, string][] {
  return policies.flatMap(({ cluster, preview, missing }) =>
    [
      ...(preview === undefined || preview.changes.length + preview.removes + preview.lostPeriods.length === 0
        ? []
        : formatRetentionPreview(preview)),
      ...(missing.length === 0
        ? []
        : [
            `THE EARLIER HOSTS ALSO HAD ${formatNameList(missing)}; the store has no secrets, so give them again`,
          ]),
    ].map((line): [string, string] => [policies.length === 1 ? 'policy' : `policy of ${cluster}`, line]),
  );
}

export async function recordPlannedPolicies(
  { store, ring }: Pick<Cluster, 'store' | 'ring'>,
  policies: readonly PlannedPolicy[],
): Promise<void> {
  for (const { cluster, policy, isDelegated, preview } of policies) {
    await recordPolicy(clusterByName(store, ring, cluster), policy, { isDelegated });
    if (preview !== undefined && preview.revivedIds.length > 0)
      await reviveNeededSnapshots(clusterByName(store, ring, cluster));
  }
}
