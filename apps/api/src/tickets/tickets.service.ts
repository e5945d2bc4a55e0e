import { emitEvent, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { BOOT, type Boot, PlatformError, type Principal } from '@etcd-kloset/platform';
import { openSnapshot, withAuthFromSnapshot } from '@etcd-kloset/restore';
import { planLeases } from '@etcd-kloset/restore-plan';
import { Inject, Injectable } from '@nestjs/common';
import { type Request, type Response } from 'express';
import { createTokenCipher, type Tokens } from '../auth/encrypted-tokens.ts';
import { LATEST, TICKET_LIFETIME_MINUTES } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import { type createTicket, type TicketView } from '../contract/routes/restore-tickets.ts';
import { type FoundSnapshot } from '../contract/routes/snapshots.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { DownloadService } from '../snapshots/download.service.ts';
import { currentCallerName } from '../http/shared-pool.ts';
import { RestoreAccessService, withoutClusterLimit } from '../snapshots/restore-access.service.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { noteAccess, noteUsedBackup } from '../request-access.ts';

/** The one restore point that a ticket grants. */
type TicketContent = {
  readonly requestedBy: string;
  readonly cluster: string;
  readonly store: string;
  readonly snapshot: string;
  readonly revision?: number | undefined;
  readonly prefix?: string | undefined;
  readonly isLatest?: boolean | undefined;
  readonly users?: FoundSnapshot | 'none' | undefined;
  readonly leaseAgeSeconds?: number | undefined;
  /** Its purpose and approver, for the audit trail. */
  readonly detail?: string | undefined;
};

/** Issues and redeems download tickets. A ticket is encrypted with the API's own key, so Redis can neither read nor forge one. */
@Injectable()
export class TicketsService {
  @Inject(REDIS) private readonly redis!: RedisHandle;

  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(RestoreAccessService) private readonly access!: RestoreAccessService;
  @Inject(DownloadService) private readonly downloads!: DownloadService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  readonly #ticketCipher: Tokens;
  readonly #stores: Boot['stores'];

  constructor(@Inject(BOOT) { definitionKeys, stores }: Boot) {
    this.#stores = stores;
    this.#ticketCipher = createTokenCipher(definitionKeys.signing, 'download ticket');
  }

  /** The audit event is emitted first, so that no ticket goes unrecorded. */
  async issue(
    caller: Principal,
    reference: string,
    {
      revision: requestedRevision,
      prefix,
      purpose,
      approvedBy,
      usersFrom,
      leaseAgeSeconds,
      ...scope
    }: InputOf<typeof createTicket>['body'],
  ): Promise<TicketView> {
    const { cluster, store, id } = await this.access.findAccessibleSnapshot(caller, reference, scope);
    const isLatest = reference === LATEST;
    const request = { cluster, store, snapshot: isLatest ? LATEST : id, revision: requestedRevision };
    const { snapshot, revision } = isLatest
      ? await this.restorePoints.find(withoutClusterLimit(caller), request)
      : request;
    // An older base snapshot may have other labels.
    if (snapshot !== id) await this.access.findAccessibleSnapshot(caller, snapshot, { cluster, store });
    const ticketClaims: TicketContent = {
      requestedBy: caller.name,
      cluster,
      store,
      snapshot,
      revision,
      prefix,
    };
    const usersSource =
      typeof usersFrom === 'object'
        ? await this.access.findAccessibleSnapshot(caller, usersFrom.snapshot, usersFrom)
        : usersFrom;
    await this.redisMonitor.runIfAvailable(() =>
      emitEvent(this.redis, 'ticket.issued', { ...ticketClaims, purpose, approvedBy }),
    );
    const detail = ['download ticket', purpose && `for ${purpose}`, approvedBy && `approved by ${approvedBy}`]
      .filter(Boolean)
      .join(' ');
    noteUsedBackup({ cluster, store, snapshot });
    noteAccess({ revision, details: { ticket: detail } });
    const expiresAt = Date.now() + TICKET_LIFETIME_MINUTES * 60_000;
    return {
      ticket: await this.#ticketCipher.encrypt(
        { ...ticketClaims, users: usersSource, leaseAgeSeconds, detail, isLatest },
        expiresAt,
      ),
      expiresAt: new Date(expiresAt).toISOString(),
    };
  }

  /** Sends the ticket's restore point. A download that has started continues after the ticket expires. */
  async redeemAndSendSnapshot(ticket: string, request: Request, response: Response): Promise<void> {
    const ticketClaims = (await this.#ticketCipher.decrypt(ticket)) as TicketContent | undefined;
    if (ticketClaims === undefined) {
      throw new PlatformError('auth.unauthenticated', 'The ticket is missing, invalid or expired.', {
        advice:
          'Send a new ticket in the header X-Kloset-Ticket. API replicas accept each other’s tickets only if definitions.signingKeyFile is set.',
      });
    }
    const { requestedBy, cluster, store, snapshot, revision, prefix, users: usersSource } = ticketClaims;
    noteAccess({ actor: requestedBy, details: { restore: ticketClaims.detail ?? 'download ticket' } });
    const ticketPrincipal: Principal = { name: requestedBy, role: 'operator', clusters: undefined };
    const query = { cluster, store, revision, prefix, base64: false };
    const transform = async (state: OpenedSnapshot): Promise<OpenedSnapshot> => {
      const withLeases = await withoutExpiredLeases(state, ticketClaims.leaseAgeSeconds);
      return usersSource === undefined
        ? withLeases
        : withAuthFromSnapshot(withLeases, await this.#openUsersSourceSnapshot(usersSource));
    };
    await currentCallerName.run(requestedBy, () =>
      this.downloads.sendSnapshotFile(
        ticketPrincipal,
        snapshot,
        { ...query, transform, isLatest: ticketClaims.isLatest },
        request,
        response,
      ),
    );
  }

  async #openUsersSourceSnapshot(source: FoundSnapshot | 'none'): Promise<OpenedSnapshot | undefined> {
    if (source === 'none') return undefined;
    const { store, ring } = await this.#stores.open(source.store, 'decrypt');
    return openSnapshot(store, ring, source.id, source.cluster);
  }
}

async function withoutExpiredLeases(
  state: OpenedSnapshot,
  leaseAgeSeconds: number | undefined,
): Promise<OpenedSnapshot> {
  if (leaseAgeSeconds === undefined) return state;
  const plan = await planLeases(state, undefined, { endsLeases: true, leaseAgeSeconds });
  // The download has already reported the verification, which covers the keys that are left out.
  return { ...plan.snapshot, verify: undefined };
}
