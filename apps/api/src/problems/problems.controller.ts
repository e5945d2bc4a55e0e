import {
  type CommandAccess,
  concernsPlatformTeam,
  formatAdvice,
  formatProblemTitle,
  type Problem,
  PROBLEM_KINDS,
  filterProblemsByCluster,
  SEVERITIES,
  toTeamProblems,
} from '@etcd-kloset/health';
import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import { Controller, Inject } from '@nestjs/common';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/open-problems.ts';
import { type OrderView } from '../contract/routes/retention.ts';
import {
  acceptedResponse,
  type Answer,
  Caller,
  Input,
  noContentResponse,
  okResponse,
  Operation,
} from '../http/operation.ts';
import { compareByKey, type Page, paginate } from '../http/pagination.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { prepareCommandAccess } from '../notifier/command-access.ts';
import { ConfirmationsService } from './confirmations.service.ts';
import { ProblemsService } from './problems.service.ts';
import { saveCallerReport } from '../notifier/reported-problems.ts';

@Controller()
export class ProblemsController {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;
  @Inject(ConfirmationsService) private readonly confirmations!: ConfirmationsService;
  @Inject(ProblemsService) private readonly problems!: ProblemsService;

  @Operation(routes.listOpenProblems)
  async list(
    @Input() { query }: InputOf<typeof routes.listOpenProblems>,
    @Caller() caller: Principal,
  ): Promise<Answer<Page<routes.OpenProblemView>>> {
    const clusters =
      query.cluster === undefined
        ? await this.clusterAccess.listVisible(caller)
        : [await this.clusterAccess.requireClusterOrLastKnown(caller, query.cluster)];
    await this.indexRefresh.readReportedChanges({ cluster: query.cluster });
    const { problemList } = await this.problems.assessOpenProblems(clusters);
    const selectedClusterNames = new Set(clusters.map(({ name }) => name));
    const isTeam = caller.clusters !== undefined;
    const selected =
      isTeam || query.cluster !== undefined
        ? filterProblemsByCluster(problemList, (name) => selectedClusterNames.has(name), false)
        : problemList.problems;
    const problems = isTeam ? toTeamProblems(selected) : selected;
    const platformIds = new Set<string | undefined>(
      problems.flatMap(({ id, code }) => (isTeam && concernsPlatformTeam(code) ? id : [])),
    );
    // Within a severity, root causes sort first, so that an outage is not on a later page than its hundreds of consequences.
    const sortKey = ({ severity, causedBy, id }: Problem): string =>
      `${Number(platformIds.has(id) || platformIds.has(causedBy))}${SEVERITIES.indexOf(severity)} ${Number(causedBy !== undefined)} ${id}`.slice(
        0,
        600,
      );
    const page = paginate(problems.toSorted(compareByKey(sortKey)), sortKey, query);
    const findAccess = await prepareCommandAccess(
      this.boot,
      page.items,
      (name) => clusters.find((each) => each.name === name)?.store,
      caller,
    );
    return okResponse({
      ...page,
      items: page.items.map((problem) => ({
        ...describeProblem(problem, findAccess(problem)),
        isForPlatformTeam: platformIds.has(problem.id) || undefined,
      })),
    });
  }

  @Operation(routes.confirmIncidents)
  async confirm(
    @Input() { params, body }: InputOf<typeof routes.confirmIncidents>,
    @Caller() caller: Principal,
  ): Promise<Answer<OrderView>> {
    const order = await this.confirmations.confirm(caller, params.cluster, body);
    return order.state === 'done' ? okResponse(order) : acceptedResponse(order);
  }

  @Operation(routes.reportProblems)
  async report(
    @Input() { params, body }: InputOf<typeof routes.reportProblems>,
    @Caller() caller: Principal,
  ): Promise<Answer<undefined>> {
    const visibleClusterNames = new Set(
      (await this.clusterAccess.listVisible(caller)).map(({ name }) => name),
    );
    const reporterId = `${caller.name}/${params.source}`;
    const reportedProblems = body.items.map((item) => ({
      ...item,
      subject: `${reporterId}/${item.subject}`,
      // Omit the cluster if the caller may not see it, so that an API key that is limited to some clusters cannot make
      // another team's cluster unhealthy.
      cluster:
        caller.clusters === undefined || visibleClusterNames.has(item.cluster ?? '')
          ? item.cluster
          : undefined,
    }));
    await this.redisMonitor.runIfAvailable(() =>
      saveCallerReport(this.redis, caller.name, params.source, reportedProblems),
    );
    return noContentResponse();
  }
}

function describeProblem(problem: Problem, access: CommandAccess): routes.OpenProblemView {
  const { id, code, severity, store, clusters, since, cause, action, restorePoint, causedBy, endedAt } =
    problem;
  const { isOutage } = PROBLEM_KINDS[code];
  return {
    id,
    code,
    title: formatProblemTitle(problem),
    isOutage,
    severity,
    store,
    clusters: [...clusters],
    since,
    cause,
    ...formatAdvice(problem, access),
    action,
    incident: problem.incident,
    restorePoint,
    causedBy,
    endedAt,
  };
}
