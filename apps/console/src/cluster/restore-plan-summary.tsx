import { type components } from '@etcd-kloset/client';
import { Text } from '@mantine/core';
import { type UseQueryResult } from '@tanstack/react-query';
import { RestorePointSummary } from '../snapshot/point-picker.tsx';
import { type ResolvedPoint } from '../snapshot/restore-point.ts';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatCount } from '../ui/format.ts';

type Schemas = components['schemas'];

interface RestorePlanSummaryProps {
  readonly point: ResolvedPoint;
  /**
   * The recovery procedures. They include those warnings of the restore plan that the API can determine without the
   * owner key.
   */
  readonly recovery: Schemas['Recovery'] | undefined;
  /** Undefined if the user may not decrypt the restore point. */
  readonly plan: UseQueryResult<Schemas['RestorePlan']> | undefined;
}

/** Shows the API's plan of a restore: the restore point, its verification, the revision bump and all warnings. */
export function RestorePlanSummary({ point, recovery, plan: restorePlanQuery }: RestorePlanSummaryProps) {
  const { data: restorePlan, error } = restorePlanQuery ?? {};
  const isVerified = restorePlan === undefined ? point.verified : restorePlan.verification === 'verified';
  const warnings = new Set([
    ...point.warnings,
    ...(recovery?.warnings ?? []),
    ...(restorePlan?.warnings ?? []),
  ]);
  return (
    <>
      <Text size="sm" component="div" role="status">
        Restores the state of <RestorePointSummary point={{ ...point, verified: isVerified }} />
        {restorePlan !== undefined && restorePlan.bumpRevision > 0 && (
          <div>The revision is bumped by {formatCount(restorePlan.bumpRevision)}.</div>
        )}
        {restorePlanQuery?.isFetching === true && (
          <div className="dim">Checking the data of this restore point…</div>
        )}
        {restorePlanQuery === undefined && (
          <div className="dim">
            Checking the data needs the operator role and an API with the owner key. The restore checks it
            before it changes anything.
          </div>
        )}
      </Text>
      {error && <ErrorAlert error={error} onRetry={restorePlanQuery!.refetch} />}
      {[...warnings].map((warning) => (
        <Finding key={warning} tone="warning" title="Check this restore point" message={warning} />
      ))}
    </>
  );
}
