/* The problem list as a team sees it. A team is a key or a channel that is limited to some clusters. */
import { type ProblemCode, PROBLEM_KINDS } from './problem-kinds.ts';
import { type Problem } from './problem.ts';

export const PLATFORM_TEAM_REMEDY = 'The platform team has to fix this.';

/** Apart from outages, these kinds need access to a store or to the services' configuration. */
const PLATFORM_KINDS: ReadonlySet<string> = new Set<ProblemCode>([
  'store.tampered',
  'store.damaged',
  'store.endangered',
  'policy.violated',
  'copy.lagging',
  'copy.failed',
  'lock.expiring',
  'key.expiring',
  'maintenance.failed',
  'channel.failing',
  'configuration.invalid',
]);

/** @param code a problem's code. An event from a newer release can have an unknown one */
export function concernsPlatformTeam(code: string): boolean {
  return (
    PLATFORM_KINDS.has(code) ||
    (Object.hasOwn(PROBLEM_KINDS, code) && PROBLEM_KINDS[code as ProblemCode].isOutage === true)
  );
}

/** The cause and the remedy that a team gets for a problem or its event. */
export function toTeamTexts({
  code,
  cause,
  remedy,
}: Readonly<Record<'code' | 'cause' | 'remedy', string>>): Pick<Problem, 'cause' | 'remedy'> {
  if (!concernsPlatformTeam(code)) return { cause, remedy };
  return {
    // This cause names the clusters of all teams.
    cause: code === 'key.expiring' ? 'A key from before the last rotation is still in use.' : cause,
    remedy: PLATFORM_TEAM_REMEDY,
  };
}

/** Puts the team's own problems first. The installation's follow with their consequences, and lose their steps. */
export function toTeamProblems(problems: readonly Problem[]): Problem[] {
  const platformIds = new Set<string | undefined>(
    problems.flatMap(({ id, code }) => (concernsPlatformTeam(code) ? id : [])),
  );
  const { own = [], others = [] } = Object.groupBy(problems, ({ id, causedBy }) =>
    platformIds.has(id) || platformIds.has(causedBy) ? 'others' : 'own',
  );
  return [
    ...own,
    ...others.map((problem) =>
      platformIds.has(problem.id) ? { ...problem, ...toTeamTexts(problem), action: undefined } : problem,
    ),
  ];
}
