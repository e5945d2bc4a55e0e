import { type KlosetApi } from './api/kloset-api.ts';
import { type KubeClient } from './kube/kube-client.ts';
import { DECLARED } from './targets/cluster-declaration.ts';
import { readSecret, buildSecretPath } from './secrets/read-secrets.ts';

/**
 * Earlier releases copied each cluster's credentials into Secrets that the services mount. This removes the entries of
 * clusters whose credentials are stored in the API.
 *
 * Workers of an earlier release still read those entries during an upgrade. So an entry is removed only in the round after
 * the one that found its cluster migrated.
 */
export class LegacySecrets {
  readonly #kube: Pick<KubeClient, 'find' | 'replace'>;
  readonly #api: Pick<KlosetApi, 'listClustersWithLabels'>;
  readonly #namespace: string;
  readonly #secretNames: readonly string[];
  #migratedClusters: ReadonlySet<string> = new Set();

  constructor(
    kube: Pick<KubeClient, 'find' | 'replace'>,
    api: Pick<KlosetApi, 'listClustersWithLabels'>,
    namespace: string,
    names: readonly string[],
  ) {
    this.#kube = kube;
    this.#api = api;
    this.#namespace = namespace;
    this.#secretNames = names;
  }

  async removeMigratedEntries(): Promise<void> {
    const clustersMigratedLastRound = this.#migratedClusters;
    const registeredClusters = await this.#api.listClustersWithLabels(DECLARED);
    this.#migratedClusters = new Set(
      registeredClusters.flatMap(({ name, credentialsTag }) => (credentialsTag === undefined ? [] : name)),
    );
    const wasMigratedInBothRounds = (cluster: string): boolean =>
      clustersMigratedLastRound.has(cluster) && this.#migratedClusters.has(cluster);
    for (const name of this.#secretNames) {
      const secret = await readSecret(this.#kube, this.#namespace, name);
      const entries = Object.entries(secret?.data ?? {});
      const keptEntries = entries.filter(
        ([secretDataKey]) => !wasMigratedInBothRounds(secretDataKey.replace(/\.(secrets\.yaml|[^.]+)$/, '')),
      );
      if (keptEntries.length < entries.length)
        await this.#kube.replace(buildSecretPath(this.#namespace, name), {
          ...secret,
          data: Object.fromEntries(keptEntries),
        });
    }
  }
}
