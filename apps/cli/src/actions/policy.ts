import { formatFields, isKlosetError } from '@etcd-kloset/errors';
import {
  DEFAULT_POLICY,
  describePolicy,
  formatPolicyChanges,
  KlosetStoreError,
  type ProtectionPolicy,
  readPolicy,
  recordPolicy,
  listWitnessedPolicyIds,
  type EffectivePolicy,
  type PolicySource,
  withPolicyValues,
  resolveClusterPolicy,
} from '@etcd-kloset/kloset';
import {
  applySettlement,
  type HistoryReview,
  KEY_NAMES,
  planSettlement,
  previewRetention,
  reviewHistory,
  type Incident,
  reviveNeededSnapshots,
} from '@etcd-kloset/retention';
import { HOUR_MS } from '@etcd-kloset/timing';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import type { policySetOptions, policySettleOptions, policyShowOptions } from '../commands/policy.ts';
import { requireUserConfirmation } from '../output/confirmation.ts';
import { formatCountWithNoun, formatTime } from '../output/format.ts';
import { formatSettings, formatSettlementSteps } from '../output/policy-text.ts';
import { formatPreview } from '../output/retention-preview.ts';
import { findClusters, findOneCluster } from '../store/named-clusters.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { readPolicyVariables, toPolicyValues, readRetentionVariables } from '../store/policy-overrides.ts';
import { withAdvice } from '../cli-error.ts';
import { backupOptions } from '../commands/backup.ts';
import { formatCommand } from '../offered-command.ts';

export const showPolicy: Action<typeof policyShowOptions> = (invocation) =>
  withStore<ExitCode>(invocation, 'read', async (store, ring) => {
    const { options, environment, report } = invocation;
    const overrides = readPolicyVariables(environment);
    const reviews: (HistoryReview & { name: string })[] = [];
    for (const { cluster, name } of await findClusters(store, ring, options.cluster)) {
      // A variable that silences an alert must not hide a hold that retention still honours.
      const review = await reviewHistory(cluster);
      reviews.push({ ...review, effective: resolveClusterPolicy(cluster, review.stored, overrides), name });
    }
    report.answer(
      {
        clusters: reviews.map(({ name, stored, effective, incidents }) => ({
          cluster: name,
          policy: stored.policy ?? null,
          signer: stored.signer ?? null,
          effective: listEffectiveSettings(effective),
          violations: incidents.filter(({ isViolation }) => isViolation).map(toIncidentDocument),
          holds: incidents.filter(({ isViolation }) => !isViolation).map(toIncidentDocument),
        })),
      },
      () => reviews.map((each) => formatReview(each.name, each)).join('\n\n') || 'the store has no clusters',
    );
    return reviews.some(({ incidents }) => incidents.some(({ isViolation }) => isViolation)) ? 1 : 0;
  });

function toIncidentDocument({ kind, time, message, snapshots }: Incident) {
  return { kind, time: time.toISOString(), message, snapshots };
}

const SOURCE_NAMES: Readonly<Record<PolicySource, string>> = {
  owner: 'owner key',
  keeper: 'maintenance key',
  writer: 'writer key',
  default: 'default',
  configuration: 'services',
  variable: 'variable',
  option: 'option',
  host: 'setup.json',
  address: 'store address',
};

function listEffectiveSettings({ policy, findSource }: EffectivePolicy) {
  return describePolicy(policy)
    .filter(([, value]) => value !== 'none')
    .map(([setting, value, name]) => ({ setting, value, source: findSource(name) }));
}

function formatReview(
  name: string,
  { stored: { policy, signer, history }, effective, incidents }: HistoryReview,
): string {
  const heading =
    policy === undefined
      ? `${name} has no policy. Store one with \`etcd-kloset policy set\`.`
      : `${name}: recorded ${formatTime(history.at(-1)!.time.toISOString())}; weakening it needs ${KEY_NAMES[signer!]}`;
  return [
    heading,
    formatFields(
      listEffectiveSettings(effective).map(({ setting, value, source }) => [
        setting,
        `${value}  [${SOURCE_NAMES[source]}]`,
      ]),
    ),
    ...incidents.map(({ message, isViolation }) => `${isViolation ? 'VIOLATION' : 'HOLD'}: ${message}`),
  ].join('\n');
}

export const setPolicy: Action<typeof policySetOptions> = (invocation) =>
  withStore<ExitCode>(
    invocation,
    'keep',
    async (store, ring) => {
      const { options, report } = invocation;
      // This throws for a writer key.
      ring.maintenancePrivateKey(ring.epoch);
      if (options.delegate === true && ring.role !== 'owner')
        throw new UsageError('--delegate needs the owner key.');
      const { cluster, name } = await findOneCluster(store, ring, options.cluster).catch((error: unknown) => {
        if (!isKlosetError(error) || error.code !== 'store.no-such-cluster') throw error;
        throw withAdvice(
          error,
          `${error.advice!} If the cluster is new, take its first backup, and then set its policy. Run this with the owner key or a writer key, and add the connection to etcd, such as --endpoints:\n` +
            formatCommand({ name: 'backup', options: backupOptions }, invocation.words, []),
        );
      });
      const stored = await readPolicy(cluster, undefined, await listWitnessedPolicyIds(cluster));
      const base = (options.reset === true ? undefined : stored.policy) ?? DEFAULT_POLICY;
      const requested = applyOptions(
        { ...base, lock: store.storage.lock?.requestedTerms ?? stored.policy?.lock },
        options,
      );
      if (
        requested.managedBy === 'setup' &&
        !Number.isInteger((requested.snapshotIntervalMs ?? NaN) / HOUR_MS)
      )
        throw new UsageError(
          'The hosts of `setup` take snapshots at intervals of whole hours.',
          'Give an interval such as --backup-interval 6h.',
        );
      const scope = { isReplica: options.replica ?? stored.isReplica, isDelegated: options.delegate };
      const { policy, isChanged, refused } = await recordPolicy(cluster, requested, {
        ...scope,
        dryRun: true,
      });
      if (refused.length > 0)
        throw new KlosetStoreError(
          'key.needs-owner',
          `the owner signed the policy of ${name}, so this key cannot change ${formatPolicyChanges(refused)}`,
          {
            advice: 'Nothing was changed. Run the command with the owner key.',
          },
        );
      if (policy.managedBy === 'services')
        report.warn(`the services record the policy of ${name} from their configuration, so change that too`);
      if (policy.retention === undefined && ring.role === 'owner' && options.delegate !== true)
        report.warn('this policy has no --keep rules, so any `forget` with a maintenance key violates it');
      if ((policy.snapshotIntervalMs ?? 0) > (policy.rpoMs ?? Infinity))
        report.warn('the backups will miss the RPO, because --backup-interval is longer than --max-age');
      if ((policy.lock?.days ?? 0) > (stored.policy?.lock?.days ?? Infinity))
        report.warn(
          "on AWS, the hosts' IAM policy limits the length of locks, so first replace it with the one that `etcd-kloset setup --print-policy` prints for this address",
        );
      const preview = await previewRetention(cluster, (simulated) =>
        recordPolicy(simulated, requested, scope),
      );
      if (isChanged) {
        const plan = [
          `Plan for ${name}:`,
          ...(stored.policy === undefined || stored.rejected.length > 0 ? [formatSettings(policy)] : []),
          formatPreview(preview),
        ];
        await requireUserConfirmation(invocation, plan.join('\n'), 'policy.not-agreed');
      }
      await recordPolicy(cluster, requested, scope);
      if (preview.revivedIds.length > 0) await reviveNeededSnapshots(cluster);
      report.done({ cluster: name, changed: isChanged, policy, ...preview }, () =>
        isChanged ? `recorded the policy of ${name}` : `the policy of ${name} is unchanged`,
      );
      return 0;
    },
    { usesAddressLock: true },
  );

function applyOptions(
  base: ProtectionPolicy,
  options: Invocation<typeof policySetOptions>['options'],
): ProtectionPolicy {
  const values = toPolicyValues(options);
  if (values.retention === undefined && options.timeZone !== undefined)
    throw new UsageError(
      '--time-zone is part of the retention rules.',
      'Give it together with all --keep options.',
    );
  return withPolicyValues(base, values);
}

export const reverseViolations: Action<typeof policySettleOptions> = (invocation) => {
  const { options, report, signal } = invocation;
  return withStore<ExitCode>(invocation, 'keep', async (store, ring) => {
    const { cluster, name } = await findOneCluster(store, ring, options.cluster);
    const settlement = await planSettlement(cluster, 'reverse');
    const { incidents, forget, unforget, unpin } = settlement;
    const settled = incidents.map(({ message }) => message);
    if (settled.length > 0) {
      const plan = [
        ...settled,
        `Plan for ${name}:`,
        ...formatSettlementSteps(settlement),
        formatPreview(
          await previewRetention(
            cluster,
            (simulated) =>
              applySettlement({ ...settlement, cluster: simulated }, { signal, onWait: report.note }),
            { overrides: readRetentionVariables(invocation.environment) },
          ),
        ),
      ];
      await requireUserConfirmation(invocation, plan.join('\n'), 'policy.not-agreed');
      await applySettlement(settlement, { signal, onWait: report.note });
    }
    const open = (await reviewHistory(cluster)).incidents
      .filter(({ isViolation }) => isViolation)
      .map(({ message }) => message);
    for (const message of open)
      report.warn(`this violation was not in the plan, and is still open: ${message}`);
    report.done(
      { cluster: name, settled, forgotten: forget, remembered: unforget, unpinned: unpin, open },
      () =>
        settled.length === 0
          ? `nothing was done against the policy of ${name}`
          : `reversed ${formatCountWithNoun(settled.length, incidents.every(({ isViolation }) => isViolation) ? 'violation' : 'incident')}`,
    );
    return open.length === 0 ? 0 : 1;
  });
};
