import { emitEvent, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type AccessRecord, clusterByName, recordAccess } from '@etcd-kloset/kloset';
import { annotateActiveSpan, BOOT, type Boot } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { REDIS, RedisMonitor, withRedisTimeout } from '../redis/redis-monitor.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { type UsedBackup } from '../request-access.ts';
import { computeWriteCost, WriteQuotaService } from '../quotas/write-quota.service.ts';

const SESSION_MS = 15 * 60_000;
const OVER_QUOTA_DETAIL =
  "over the daily quota of entries; the API's log lists the actions of the next 15 minutes";

/** Writes the callers' actions to the log, the trace and the cluster's journal. No method throws. */
@Injectable()
export class AccessLogService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;

  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(WriteQuotaService) private readonly quotas!: WriteQuotaService;
  readonly #sessions = new Map<string, Promise<boolean>>();

  log(actor: string, fields: AccessRecord & Partial<UsedBackup>): void {
    this.boot.log.info('A caller accessed a cluster or its backups.', { caller: actor, ...fields });
    annotateActiveSpan({
      'enduser.id': actor,
      ...(fields.cluster !== undefined && { 'kloset.cluster': fields.cluster }),
    });
  }

  async record(
    actor: string,
    backup: UsedBackup,
    record: Pick<AccessRecord, 'action' | 'detail'>,
    isOncePerSession = false,
  ): Promise<void> {
    const append = (): Promise<boolean> => this.#appendWithinQuota(actor, backup, record);
    await (isOncePerSession ? this.#oncePerSession([actor, backup, record], append) : append());
    if (record.action !== 'download') return;
    const data = { ...backup, snapshot: backup.snapshot!, requestedBy: actor };
    await this.redisMonitor
      .runIfAvailable(() => withRedisTimeout(emitEvent(this.redis, 'snapshot.downloaded', data)))
      .catch((error: unknown) =>
        this.boot.log.warn('The event of a download could not be emitted.', { ...data, error }),
      );
  }

  async #oncePerSession(identity: unknown, append: () => Promise<boolean>): Promise<boolean> {
    const session = JSON.stringify(identity);
    if (!this.#sessions.has(session)) {
      this.#sessions.set(session, append());
      setTimeout(() => this.#sessions.delete(session), SESSION_MS).unref();
    }
    const isStored = (await this.#sessions.get(session)) === true;
    if (!isStored) this.#sessions.delete(session);
    return isStored;
  }

  /** A restore must not fail because of the audit trail, so the entries over the quota are combined instead of refused. */
  #appendWithinQuota(
    actor: string,
    backup: UsedBackup,
    record: Pick<AccessRecord, 'action' | 'detail'>,
  ): Promise<boolean> {
    const { cluster, store } = backup;
    const { action } = record;
    return this.quotas.spendOrElse(
      { kind: 'audit entries', caller: actor, cluster, cost: computeWriteCost(record) },
      () => this.#append(actor, backup, record),
      () => {
        this.log(actor, { ...backup, ...record });
        return this.#oncePerSession([actor, cluster, action], () =>
          this.#append(actor, { cluster, store }, { action, detail: OVER_QUOTA_DETAIL }),
        );
      },
    );
  }

  /** The entry goes to the cluster's own store. While that is unavailable, the store that serves the request takes it. */
  async #append(
    actor: string,
    backup: UsedBackup,
    { action, detail }: Pick<AccessRecord, 'action' | 'detail'>,
  ): Promise<boolean> {
    const { cluster, store, snapshot, revision, session } = backup;
    this.log(actor, { ...backup, action, detail });
    let error: unknown;
    const warn = (cause: unknown): undefined => void (error = cause);
    const home = this.clusterAccess.getLastKnown(cluster)?.store ?? store;
    const record = {
      action,
      detail: home === store ? detail : `${detail}, from the store ${store}`,
      snapshot,
      revision,
      session,
    };
    for (const name of new Set([...(this.storeIndex.get(home)?.error === undefined ? [home] : []), store])) {
      const entryId = await this.boot.stores
        .open(name, 'read')
        .then((opened) =>
          recordAccess(clusterByName(opened.store, opened.ring, cluster), record, { actor, warn }),
        )
        .catch(warn);
      if (entryId !== undefined) return true;
    }
    this.boot.log.warn('An access could not be written to the journal.', {
      caller: actor,
      ...backup,
      action,
      error,
    });
    return false;
  }
}
