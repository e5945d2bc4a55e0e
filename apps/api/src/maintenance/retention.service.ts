import { clusterByName, KEEP_ALL } from '@etcd-kloset/kloset';
import {
  BOOT,
  type Boot,
  type Principal,
  type RegisteredCluster,
  planRetention,
  toConfiguredOverrides,
} from '@etcd-kloset/platform';
import { planForget } from '@etcd-kloset/retention';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/retention.ts';
import { type OrderView, type RetentionPage } from '../contract/routes/retention.ts';
import { type PageRequest, paginate } from '../http/pagination.ts';
import { Queues, requireQueue } from '../queues/queues.ts';
import { SnapshotFinderService, type SnapshotScope } from '../snapshots/snapshot-finder.service.ts';
import { toKeepSettings } from '@etcd-kloset/kloset/policy-settings';
import { OrdersService } from '../orders/orders.service.ts';

/** Previews retention, and sends signed orders to pin or unpin snapshots to the maintenance worker. */
@Injectable()
export class RetentionService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(OrdersService) private readonly orders!: OrdersService;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;

  async preview(
    caller: Principal,
    clusterName: string,
    query: InputOf<typeof routes.previewRetention>['query'],
  ): Promise<RetentionPage> {
    const cluster = await this.clusterAccess.requireClusterOrLastKnown(caller, clusterName);
    const store = query.store ?? cluster.store;
    requireQueue(this.queues.maintenance, store);
    return this.#buildRetentionPreview(cluster, store, query);
  }

  async pin(
    caller: Principal,
    reference: string,
    query: SnapshotScope,
    pinExpiresAt: string | undefined,
  ): Promise<OrderView> {
    const { id: snapshot, cluster, store } = await this.finder.find(caller, reference, query);
    return this.orders.send(caller, 'pin', { store, cluster, snapshot, until: pinExpiresAt });
  }

  async unpin(caller: Principal, reference: string, query: SnapshotScope): Promise<OrderView> {
    const { id: snapshot, cluster, store } = await this.finder.find(caller, reference, query);
    return this.orders.send(caller, 'unpin', { store, cluster, snapshot });
  }

  /** The retention plan that the maintenance worker would apply now. */
  async #buildRetentionPreview(
    definition: RegisteredCluster,
    store: string,
    query: PageRequest,
  ): Promise<RetentionPage> {
    const openedStore = await this.boot.stores.open(store, 'read');
    const cluster = clusterByName(openedStore.store, openedStore.ring, definition.name);
    const { config, stores } = this.boot;
    const configuredRulesAndPlan = await planRetention({ config, stores }, store, cluster, definition);
    const forgetPlan =
      configuredRulesAndPlan?.plan ??
      (await planForget(cluster, {
        overrides: (_, stored) => ({
          ...toConfiguredOverrides(config, store, definition, stored),
          option: { retention: KEEP_ALL },
        }),
      }));
    const decisionsNewestFirst = forgetPlan.decisions
      .map(({ snapshot: { id, time, revision, proof }, keep, reasons }) => ({
        id,
        time,
        revision,
        proof,
        keep,
        // Without a retention policy, the reason `last` is omitted, because it is only the placeholder rule that keeps
        // everything.
        reasons: reasons.filter((reason) => configuredRulesAndPlan !== undefined || reason !== 'last'),
      }))
      .sort((a, b) => (a.id < b.id ? 1 : -1));
    const forgetCount = forgetPlan.decisions.filter(({ keep }) => !keep).length;
    const { anomaly } = forgetPlan;
    const newest = decisionsNewestFirst[0]?.id;
    return {
      ...paginate(decisionsNewestFirst, ({ id }) => id, query, { descending: true }),
      cluster: definition.name,
      store,
      ...(configuredRulesAndPlan === undefined
        ? {}
        : { rules: toKeepSettings(configuredRulesAndPlan.rules) }),
      stays: forgetPlan.decisions.length - forgetCount,
      goes: forgetCount,
      lostPeriods: forgetPlan.listLostPeriods(),
      ...(configuredRulesAndPlan === undefined || anomaly === undefined ? {} : { stopped: { ...anomaly } }),
      ...(newest === undefined ? {} : { newest }),
    };
  }
}
