import { PAUSED_MS } from './watch-delay-detector.ts';

/** A revision that etcd had reached when it was asked. */
interface ClusterRevision {
  readonly revision: number;
  /** The `performance.now()` of the request. */
  readonly askedAt: number;
}

/**
 * Tells which revisions waited in etcd, because the follower was not watching or read more slowly than clients wrote.
 * Readers would take the arrival of such a revision after a newer snapshot for a rollback.
 */
export class WatchBacklog {
  #end: ClusterRevision = { revision: 0, askedAt: 0 };
  #report: ClusterRevision = this.#end;

  /** Makes all revisions that etcd has now part of the backlog, and returns the last of them. */
  async extend(readClusterRevision: () => Promise<bigint>): Promise<number> {
    const askedAt = performance.now();
    this.#end = this.#report = { revision: Number(await readClusterRevision()), askedAt };
    return this.#end.revision;
  }

  /** Records the watch's regular report of the cluster's revision. */
  recordReport(revision: number, ageMs: number): void {
    this.#report = { revision, askedAt: performance.now() - ageMs };
  }

  /** Whether a revision that arrives now is part of the backlog. */
  includes(revision: number): boolean {
    return revision <= this.#end.revision || isOverdue(revision, this.#report);
  }

  /** Whether the revisions after one that arrives now may have waited too, although the backlog does not include them. */
  needsExtension(revision: number): boolean {
    return (
      revision >= this.#end.revision && (isOverdue(revision, this.#end) || isOverdue(revision, this.#report))
    );
  }
}

function isOverdue(revision: number, known: ClusterRevision): boolean {
  return revision <= known.revision && performance.now() - known.askedAt > PAUSED_MS;
}
