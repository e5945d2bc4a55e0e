import { bodyOf } from '@etcd-kloset/client';
import { Button } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import { Link, useLocation } from 'wouter';
import { api } from '../api/client.ts';
import { type Cluster, getDefinitionSource } from '../api/clusters.ts';
import { listUndoCommands, type Problem } from '../api/problems.ts';
import { useCanOrder, useHasRole } from '../api/session.ts';
import { buildMassDeletionPath } from '../deleted/mass-deletion.ts';
import { useCanDrill } from '../jobs/pipeline-queries.ts';
import { buildRestorePagePath, useStorePermissions } from '../snapshot/restore-point.ts';
import { useBackUp, useStartDrill, useRunMaintenanceTask, useSetSchedulePaused } from '../ui/actions.tsx';
import { buildClusterPath } from '../ui/cluster-link.tsx';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { useMutationWithNotification } from '../ui/use-action.ts';
import { RenewKeysButton } from './renew-keys-button.tsx';

interface ProblemProps {
  readonly problem: Problem;
  readonly cluster: Cluster | undefined;
  /** Whether this problem's remedy is the next step, which is the only highlighted button. */
  readonly isNext: boolean;
}

/** The links to the details of a problem, and the button for its remedy if the user may carry it out. */
export function ProblemActions(props: ProblemProps) {
  const [currentRoute] = useLocation();
  const { code, action, clusters, command, store = '' } = props.problem;
  // As in `status`, a restore comes before the action, which is for the rarer case that the loss was intended.
  const isRestoreNext = props.isNext && command !== undefined;
  const { canBrowse } = useStorePermissions({ store });
  // Without the list of deleted objects, the command is the next step, and not the rollback of the whole cluster.
  const hasNextLink = isRestoreNext && (canBrowse || code !== 'etcd.mass-deletion');
  const canApplyRemedy = useCanApplyRemedy(props.problem);
  const role = getRemedyRole(props.problem);
  const hasRole = useHasRole(role);
  const RemedyComponent = action && REMEDIES[action];
  return (
    <>
      {listProblemLinks(props, canBrowse)
        .filter(([, href]) => href !== currentRoute)
        .map(([label, href], index) => (
          <Button
            key={label}
            component={Link}
            href={href}
            size="compact-sm"
            variant={hasNextLink && index === 0 ? 'filled' : 'default'}
          >
            {label}
          </Button>
        ))}
      {canApplyRemedy && RemedyComponent !== undefined && clusters[0] !== undefined && (
        <RemedyComponent
          {...props}
          name={clusters[0]}
          variant={props.isNext && !isRestoreNext ? 'filled' : 'default'}
        />
      )}
      {!hasRole && action !== undefined && (
        <span className="dim small">
          {props.problem.incident === undefined ? 'This step' : 'Confirming'} needs the {role} role.
        </span>
      )}
    </>
  );
}

function getRemedyRole({ code, action }: Problem): 'admin' | 'operator' | 'requester' {
  if (code === 'retention.held' || action === 'check' || action === 'renew-key') return 'admin';
  return action === 'back-up' ? 'requester' : 'operator';
}

function useCanApplyRemedy(problem: Problem): boolean {
  const [canRelease, canDrill] = [useCanOrder('admin'), useCanDrill()];
  const hasRole = useHasRole(getRemedyRole(problem));
  if (problem.code === 'retention.held') return canRelease;
  return problem.action === 'drill' ? canDrill : hasRole;
}

function listProblemLinks(
  { problem, cluster }: ProblemProps,
  canBrowse: boolean,
): (readonly [label: string, href: string])[] {
  const { code, store, since, restorePoint, clusters } = problem;
  const [name = ''] = clusters;
  if (restorePoint !== undefined) {
    const { snapshot = 'latest', revision } = restorePoint;
    const restoreHref = buildRestorePagePath(
      { id: snapshot, cluster: name, atRevision: revision },
      revision === undefined ? 'now' : undefined,
    );
    if (code !== 'etcd.mass-deletion') return [['Restore cluster…', restoreHref]];
    if (!canBrowse) return [['Roll back…', restoreHref]];
    const noun = listUndoCommands(problem)[0]?.includes(' write-back ') === true ? 'keys' : 'objects';
    return [
      [`Restore deleted ${noun}…`, buildMassDeletionPath(name, { since, revisionBefore: revision! })],
      ['Roll back…', restoreHref],
    ];
  }
  if (['backup.failed', 'backup.unverified'].includes(code) && cluster?.status.failed !== undefined)
    return [['View job', `/jobs/${cluster.status.failed.job}`]];
  if (code.startsWith('drill.')) return [['View drill', buildClusterPath(name, 'drills')]];
  if (code.startsWith('schedule.') || code === 'certificate.expiring')
    return [['View settings', buildClusterPath(name, 'settings')]];
  if (code === 'channel.failing') return [['View notifications', '/notifications']];
  return /^(store|copy|lock|maintenance)\./.test(code) ? [['View store', `/stores/${store}`]] : [];
}

interface RemedyProps extends ProblemProps {
  /** The name of the affected cluster. */
  readonly name: string;
  readonly variant: 'filled' | 'default';
}

const REMEDIES: Record<NonNullable<Problem['action']>, (props: RemedyProps) => ReactNode> = {
  'back-up': BackUpNowButton,
  'confirm-new-cluster': ConfirmNewClusterButton,
  acknowledge: ConfirmButton,
  'accept-retention': ConfirmButton,
  drill: RunDrillButton,
  check: CheckStoreButton,
  'resume-schedule': ResumeScheduleButton,
  'renew-key': RenewKeysButton,
};

interface RemedyButtonProps extends Pick<RemedyProps, 'name' | 'variant'> {
  readonly label: string;
  readonly action: { readonly isPending: boolean; mutate(): void };
  readonly color?: string;
}

/** A list shows the same button for several clusters, so its accessible name includes the cluster. */
function RemedyButton({ label, name, action, color, variant }: RemedyButtonProps) {
  return (
    <Button
      size="compact-sm"
      color={color}
      variant={variant}
      aria-label={`${label}: ${escapeInvisibleCharacters(name)}`}
      loading={action.isPending}
      onClick={() => action.mutate()}
    >
      {label}
    </Button>
  );
}

function BackUpNowButton({ name, variant, cluster }: RemedyProps) {
  const backupMutation = useBackUp(name);
  return (
    cluster?.status.running === undefined && (
      <RemedyButton label="Back up now" name={name} variant={variant} action={backupMutation} />
    )
  );
}

interface ConfirmationButtonsProps extends Pick<RemedyButtonProps, 'name' | 'action'> {
  readonly label: string;
  readonly confirmLabel: string;
  readonly consequence: string;
}

/** A confirmation cannot be undone, so it takes a second click, after its consequence has been shown. */
function ConfirmationButtons({ label, confirmLabel, consequence, ...props }: ConfirmationButtonsProps) {
  const [isConfirming, setConfirming] = useState(false);
  return (
    <>
      {/* This button keeps its place, so that a double click does not confirm. */}
      <Button size="compact-sm" variant="default" onClick={() => setConfirming(!isConfirming)}>
        {isConfirming ? 'Cancel' : `${label}…`}
      </Button>
      {isConfirming && (
        <div className="confirmation small">
          <RemedyButton {...props} label={confirmLabel} color="red.9" variant="filled" /> {consequence}
        </div>
      )}
    </>
  );
}

function ConfirmNewClusterButton({ name, problem }: RemedyProps) {
  const backupMutation = useMutationWithNotification(
    async () => {
      await confirmIncident(name, problem);
      await bodyOf(api.POST('/v1/clusters/{cluster}/backups', { params: { path: { cluster: name } } }));
    },
    () => 'The new cluster is confirmed, and its backup is queued.',
  );
  return (
    <ConfirmationButtons
      label="It is a new cluster"
      confirmLabel="Confirm and back up"
      consequence="The newest stored write is then that of the new cluster."
      name={name}
      action={backupMutation}
    />
  );
}

function confirmIncident(cluster: string, { incident }: Problem) {
  const request = { params: { path: { cluster } }, body: { incidents: [incident!] } };
  return bodyOf(api.POST('/v1/clusters/{cluster}/confirmations', request));
}

function ConfirmButton({ name, problem }: RemedyProps) {
  const confirmation = useMutationWithNotification(
    () => confirmIncident(name, problem),
    ({ state }) =>
      state === 'done'
        ? 'The incident is confirmed.'
        : 'The request is queued. The maintenance worker will release the restore points.',
  );
  const label = problem.code === 'retention.held' ? 'Release restore points' : 'It was intended';
  return (
    <ConfirmationButtons
      label={label}
      confirmLabel="Confirm"
      consequence="This closes the problem, and retention may then remove the restore points that it holds."
      name={name}
      action={confirmation}
    />
  );
}

function RunDrillButton({ name, variant, problem }: RemedyProps) {
  return (
    <RemedyButton
      label="Run drill"
      name={name}
      variant={variant}
      action={useStartDrill(name, problem.store)}
    />
  );
}

function CheckStoreButton({ name, variant, problem }: RemedyProps) {
  return (
    <RemedyButton
      label="Check again"
      name={name}
      variant={variant}
      action={useRunMaintenanceTask(problem.store!, 'check')}
    />
  );
}

function ResumeScheduleButton({ name, variant, cluster }: RemedyProps) {
  const { isPending, mutate: setSchedulePaused } = useSetSchedulePaused(name);
  // Only a cluster that was added through the API can be resumed here. For other clusters, the Settings tab says where
  // they are defined.
  if (cluster === undefined || getDefinitionSource(cluster) !== 'api') return undefined;
  return (
    <RemedyButton
      label="Resume"
      name={name}
      variant={variant}
      action={{ isPending, mutate: () => setSchedulePaused(false) }}
    />
  );
}
