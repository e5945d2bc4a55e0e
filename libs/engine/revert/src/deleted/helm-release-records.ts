/* Helm stores each revision of a release in a Secret or ConfigMap, and deletes the oldest one with each upgrade. */

const RECORD_KEY = /^(.*\/(?:secrets|configmaps)\/[^/]+\/sh\.helm\.release\.v1\.[^/]+)\.v(\d+)$/;

/** Tells the records that Helm has expired from those of a release that was uninstalled or deleted by mistake. */
export class LiveHelmReleases {
  readonly #newestByRelease = new Map<string, number>();

  /** Takes each key that exists now. */
  add(key: string): void {
    const [, release, revision] = RECORD_KEY.exec(key) ?? [];
    if (release !== undefined)
      this.#newestByRelease.set(release, Math.max(Number(revision), this.#newestByRelease.get(release) ?? 0));
  }

  /** Whether the key is a record of a release that still has a newer one. */
  isSuperseded(key: string): boolean {
    const [, release, revision] = RECORD_KEY.exec(key) ?? [];
    return release !== undefined && (this.#newestByRelease.get(release) ?? 0) > Number(revision);
  }
}
