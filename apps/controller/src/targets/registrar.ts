import { ApiProblem } from '@etcd-kloset/client';
import { hasLabels } from '@etcd-kloset/platform';
import { type ClusterView, type KlosetApi } from '../api/kloset-api.ts';
import { type NamespaceBudget } from '../namespace-fairness.ts';
import { type BackupTarget } from '../resources/backup-target.ts';
import { type SecretsState, type SecretTracker } from '../secrets/secret-tracker.ts';
import { toTargetProblem } from '../target-problem.ts';
import { type Declaration, DECLARED } from './cluster-declaration.ts';
import { matchesRegisteredDefinition } from './is-registered.ts';
import { type Probes } from './reachability-probes.ts';

/** How long to wait before repeating a request that the API rejected. */
const REFUSAL_MS = 60_000;
/**
 * How long to wait before resending credentials that the services cannot decrypt. Each registration adds an
 * object to the store.
 */
const RESEND_MS = 10 * 60_000;

interface RegistrarDependencies {
  readonly api: Pick<KlosetApi, 'putClusterDefinition' | 'getCluster'>;
  readonly secrets: SecretTracker;
  readonly probes: Pick<Probes, 'getLastResult'>;
  readonly budget: NamespaceBudget;
}

interface Attempt {
  readonly generation: number | undefined;
  readonly tag: string;
  readonly at: number;
  readonly refusal?: ApiProblem;
}

/** Keeps each cluster in the API in sync with its BackupTarget and the content of its Secrets. */
export class Registrar {
  readonly #dependencies: RegistrarDependencies;
  readonly #lastAttemptByTargetUid = new Map<string, Attempt>();

  constructor(dependencies: RegistrarDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * @returns undefined if the namespace has used up its budget, and the target must wait
   * @throws TargetProblem
   */
  async ensureClusterRegistered(
    target: BackupTarget,
    declaration: Declaration,
    view: ClusterView | undefined,
  ): Promise<{ view: ClusterView; missing: readonly string[] } | undefined> {
    const { secrets: secretTracker, budget: namespaceBudget } = this.#dependencies;
    const { namespace = '', uid = '', generation } = target.metadata;
    const throwAsKubernetesProblem = (error: unknown): never => {
      throw toTargetProblem(error, 'KubernetesFailed');
    };
    const needsFullSecretRead = secretTracker.needsFullRead(target);
    if (needsFullSecretRead && !namespaceBudget.tryTakeToken(namespace)) return undefined;
    const secretsState = await secretTracker.getOrRefreshState(target).catch(throwAsKubernetesProblem);
    const lastAttempt = this.#lastAttemptByTargetUid.get(uid);
    const msSinceLastAttempt = performance.now() - (lastAttempt?.at ?? -Infinity);
    const isRegistrationUpToDate = (
      clusterView: ClusterView,
      { tag: secretsDigest }: SecretsState,
    ): boolean =>
      clusterView.credentialsTag === secretsDigest &&
      matchesRegisteredDefinition(clusterView, declaration.definition) &&
      !(msSinceLastAttempt > RESEND_MS && this.#hasUnreadableCredentials(clusterView));
    if (view !== undefined && isRegistrationUpToDate(view, secretsState))
      return { view, missing: secretsState.missing };
    if (
      lastAttempt?.refusal !== undefined &&
      lastAttempt.generation === generation &&
      lastAttempt.tag === secretsState.tag &&
      msSinceLastAttempt < REFUSAL_MS
    )
      throw toTargetProblem(lastAttempt.refusal, 'ApiFailed');

    if (!needsFullSecretRead && !namespaceBudget.tryTakeToken(namespace)) return undefined;
    // Send only freshly read Secrets. Older content could overwrite newer content that another replica has
    // registered.
    const freshSecrets =
      secretsState.content === undefined
        ? await secretTracker.readAllSecrets(target).catch(throwAsKubernetesProblem)
        : { ...secretsState, content: secretsState.content };
    const registrationAttempt = { generation, tag: freshSecrets.tag, at: performance.now() };
    this.#lastAttemptByTargetUid.set(uid, registrationAttempt);
    try {
      const registerIfChanged = (existingCluster: ClusterView | undefined): Promise<ClusterView> =>
        existingCluster !== undefined && isRegistrationUpToDate(existingCluster, freshSecrets)
          ? Promise.resolve(existingCluster)
          : this.#register(declaration, freshSecrets, existingCluster);
      const registeredCluster = await registerIfChanged(view).catch(async (error: unknown) =>
        registerIfChanged(await this.#fetchManagedClusterOnConflict(declaration.cluster, error)),
      );
      return { view: registeredCluster, missing: freshSecrets.missing };
    } catch (error) {
      if (error instanceof ApiProblem && [409, 413, 422].includes(error.status))
        this.#lastAttemptByTargetUid.set(uid, { ...registrationAttempt, refusal: error });
      throw toTargetProblem(error, 'ApiFailed');
    }
  }

  /** Forgets all resources except those with these uids. */
  dropTargetsExcept(uids: ReadonlySet<string>): void {
    for (const uid of this.#lastAttemptByTargetUid.keys())
      if (!uids.has(uid)) this.#lastAttemptByTargetUid.delete(uid);
    this.#dependencies.secrets.dropTargetsExcept(uids);
  }

  /**
   * Whether the services cannot decrypt the stored credentials, because their encryption key was replaced or
   * lost.
   */
  #hasUnreadableCredentials(view: ClusterView): boolean {
    return this.#dependencies.probes.getLastResult(view)?.error?.code === 'credentials.unreadable';
  }

  #register(
    { cluster, definition }: Declaration,
    { tag: secretsDigest, content: { credentials, attached } }: Required<SecretsState>,
    existingCluster: ClusterView | undefined,
  ): Promise<ClusterView> {
    const { manifests: attachedSecretsYaml } = attached;
    const attachments =
      attachedSecretsYaml === undefined
        ? []
        : [{ name: `${cluster}.secrets.yaml`, content: Buffer.from(attachedSecretsYaml).toString('base64') }];
    const request = { ...definition, credentials, attachments, credentialsTag: secretsDigest };
    return this.#dependencies.api.putClusterDefinition(cluster, request, existingCluster?.version);
  }

  /**
   * After a conflict, returns the existing cluster if a controller registered it. That happens with a second
   * replica, or after the management cluster was rebuilt. Otherwise it rethrows the error.
   */
  async #fetchManagedClusterOnConflict(cluster: string, error: unknown): Promise<ClusterView> {
    if (!(error instanceof ApiProblem) || !['cluster.exists', 'cluster.conflict'].includes(error.code ?? ''))
      throw error;
    const clusterView = await this.#dependencies.api.getCluster(cluster).catch(() => undefined);
    if (clusterView === undefined || !hasLabels(clusterView.labels, DECLARED)) throw error;
    return clusterView;
  }
}
