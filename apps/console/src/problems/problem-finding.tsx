import { type Cluster } from '../api/clusters.ts';
import { isConsequence, listUndoCommands, type Problem } from '../api/problems.ts';
import { Command, isCompleteCommand } from '../ui/command.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatTruncatedNameList } from '../ui/format.ts';
import { InlineCode } from '../ui/inline-code.tsx';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { RelativeTime } from '../ui/relative-time.tsx';
import { type Tone } from '../ui/status.tsx';
import { PlatformProblems } from './platform-problems.tsx';
import { ProblemActions } from './problem-actions.tsx';

const TONES: Record<Problem['severity'], Tone> = {
  critical: 'error',
  error: 'error',
  warning: 'warning',
  info: 'none',
};

export function getProblemTone({ severity, endedAt }: Problem): Tone {
  return endedAt === undefined ? TONES[severity] : 'busy';
}

export function getProblemTitle({ title, endedAt }: Problem): string {
  return endedAt === undefined ? title : `Catching up after an outage (${title})`;
}

interface ProblemFindingsProps {
  readonly problems: readonly Problem[];
  /** The cluster that the surrounding page or row is about. Otherwise, each problem names its clusters. */
  readonly cluster?: Cluster | undefined;
}

/** The cause and the remedy of each problem, with the buttons that carry the remedy out. */
export function ProblemFindings({ problems, cluster }: ProblemFindingsProps) {
  const ownProblems = problems.filter(({ isForPlatformTeam }) => isForPlatformTeam !== true);
  const next = ownProblems.find(
    (problem) =>
      problem.severity !== 'info' && problem.endedAt === undefined && !isConsequence(problem, problems),
  );
  const findings = ownProblems.map((problem) => (
    <Finding
      key={problem.id}
      tone={getProblemTone(problem)}
      title={getProblemTitle(problem)}
      note={
        <>
          {cluster === undefined &&
            problem.clusters.length > 0 &&
            `${formatTruncatedNameList(problem.clusters.map(escapeInvisibleCharacters))} · `}
          began <RelativeTime time={problem.since} />
        </>
      }
      message={problem.cause}
      advice={
        isConsequence(problem, problems)
          ? 'This is a consequence of another problem in this list.'
          : problem.endedAt === undefined
            ? problem.remedy
            : 'Wait for the backups to catch up.'
      }
      isNextStep={problem === next}
      command={<UndoCommands problem={problem} />}
    >
      {!isConsequence(problem, problems) && (
        <ProblemActions problem={problem} cluster={cluster} isNext={problem === next} />
      )}
    </Finding>
  ));
  return (
    <>
      {findings}
      <PlatformProblems problems={problems} />
    </>
  );
}

/** The console cannot write to a cluster, so it shows the commands from the problem's instructions. */
function UndoCommands({ problem }: { readonly problem: Problem }) {
  if (problem.restorePoint === undefined && problem.command !== undefined)
    return (
      isCompleteCommand(problem.command) && (
        <>
          <div className="dim small">{problem.commandNote}</div>
          <Command text={problem.command} label="Recover" />
        </>
      )
    );
  const commands = listUndoCommands(problem);
  return (
    commands.length > 0 &&
    commands.every(isCompleteCommand) && (
      <>
        <Command text={commands.join('\n')} label="Revert" />
        <div className="dim small">
          <InlineCode text={problem.instructions!.split('\n').at(-1)!} />
        </div>
      </>
    )
  );
}

/** The problems of a cluster, preceded by the reason if its health is not known. */
export function ClusterProblems({ cluster, problems }: ProblemFindingsProps & { readonly cluster: Cluster }) {
  const { status, summary } = cluster.status.health;
  return (
    <>
      {status === 'unknown' && <Finding tone="warning" title="Health unknown" message={summary} />}
      {status === 'starting' && <Finding tone="busy" title="Starting" message={summary} />}
      <ProblemFindings problems={problems} cluster={cluster} />
    </>
  );
}
