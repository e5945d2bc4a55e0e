import { emitEvent, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type AccessRecord, clusterByName, recordAccess } from '@etcd-kloset/kloset';
import { annotateActiveSpan, BOOT, type Boot } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type FoundSnapshot } from '../contract/routes/snapshots.ts';
import { REDIS, RedisMonitor, withRedisTimeout } from '../redis/redis-monitor.ts';

/** A person who browses a snapshot reads many values, so the reads of this period share one entry. */
const READ_SESSION_MS = 15 * 60_000;

/** Writes the callers' actions to the log, the trace and the cluster's journal. No method throws. */
@Injectable()
export class AccessLogService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;

  readonly #readSessions = new Map<string, Promise<boolean>>();

  /** @returns whether the journal has the entry */
  async record(
    actor: string,
    { cluster, store }: Omit<FoundSnapshot, 'id'>,
    record: AccessRecord,
  ): Promise<boolean> {
    const { log, stores } = this.boot;
    const fields = { caller: actor, cluster, store, ...record };
    log.info('A caller accessed a cluster or its backups.', fields);
    annotateActiveSpan({ 'enduser.id': actor, 'kloset.cluster': cluster });
    const warn = (error: unknown): undefined => {
      log.warn('An access could not be written to the journal.', { ...fields, error });
      return undefined;
    };
    const entryId = await stores
      .open(store, 'read')
      .then((opened) =>
        recordAccess(clusterByName(opened.store, opened.ring, cluster), record, { actor, warn }),
      )
      .catch(warn);
    return entryId !== undefined;
  }

  async recordRead(actor: string, snapshot: FoundSnapshot, masked: boolean): Promise<void> {
    const session = JSON.stringify([actor, snapshot.store, snapshot.cluster, snapshot.id, masked]);
    if (!this.#readSessions.has(session)) {
      const detail = masked ? 'values, with Secrets masked' : 'values, with Secrets revealed';
      this.#readSessions.set(
        session,
        this.record(actor, snapshot, { action: 'read', detail, snapshot: snapshot.id }),
      );
      setTimeout(() => this.#readSessions.delete(session), READ_SESSION_MS).unref();
    }
    if (!(await this.#readSessions.get(session))) this.#readSessions.delete(session);
  }

  async recordDownload(
    actor: string,
    { id, cluster, store }: FoundSnapshot,
    { detail, revision }: Pick<AccessRecord, 'detail' | 'revision'>,
  ): Promise<void> {
    await this.record(actor, { cluster, store }, { action: 'download', detail, snapshot: id, revision });
    const data = { cluster, store, snapshot: id, revision, requestedBy: actor };
    await this.redisMonitor
      .runIfAvailable(() => withRedisTimeout(emitEvent(this.redis, 'snapshot.downloaded', data)))
      .catch((error: unknown) =>
        this.boot.log.warn('The event of a download could not be emitted.', { ...data, error }),
      );
  }
}
