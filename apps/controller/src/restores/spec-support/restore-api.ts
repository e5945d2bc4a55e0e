import { type RestoreApi, type TicketRequest } from '../../api/kloset-api.ts';

/** The API as a RestoreRun uses it. Every backup is committed at once. */
export class FakeRestoreApi implements RestoreApi {
  readonly plans: object[] = [];
  readonly tickets: (TicketRequest & { readonly snapshot: string })[] = [];
  /** The idempotency keys of the backup requests. */
  readonly backups = new Set<string>();
  latest = { snapshot: 'snapshot-1', revision: 100, store: 'main' };
  proof = 'proven';
  ticketLifetimeMs = 15 * 60_000;

  planRestore: RestoreApi['planRestore'] = (snapshot, query) => {
    this.plans.push({ ...query, snapshot });
    return Promise.resolve({
      ...{ cluster: query.cluster!, store: query.store ?? this.latest.store },
      snapshot: snapshot === 'latest' ? this.latest.snapshot : snapshot,
      revision: query.revision ?? this.latest.revision,
      ...{ snapshotTime: '2026-11-24T14:00:00.000Z', verification: 'verified', bytes: 1, warnings: [] },
      labels: {},
      bumpRevision: 1e9 * (1 + Math.floor(query.aboveRevision / 1e9)),
    });
  };

  issueTicket: RestoreApi['issueTicket'] = (snapshot, request) => {
    this.tickets.push({ ...request, snapshot });
    const expiresAt = new Date(Date.now() + this.ticketLifetimeMs).toISOString();
    return Promise.resolve({ ticket: `ticket for ${snapshot}`, expiresAt });
  };

  backUp: RestoreApi['backUp'] = (cluster, key) => {
    this.backups.add(key);
    return Promise.resolve({ job: { id: cluster }, joined: false } as Awaited<
      ReturnType<RestoreApi['backUp']>
    >);
  };

  job: RestoreApi['job'] = (cluster) => {
    const result = { snapshot: 'safety-backup', revision: 200, proof: this.proof };
    return Promise.resolve({ cluster, state: 'committed', result } as Awaited<ReturnType<RestoreApi['job']>>);
  };

  cluster: RestoreApi['cluster'] = () => Promise.reject(new Error('A RestoreRun reads no cluster.'));
}
