import { createHmac } from 'node:crypto';
import { type KubeClient } from '../kube/kube-client.ts';
import { type BackupTarget } from '../resources/backup-target.ts';
import {
  type AttachedSecrets,
  readAttachedSecrets,
  readCredentials,
  type TargetCredentials,
} from './read-secrets.ts';

/**
 * How often credentials are reread. With a reconciliation round every 15 s, a renewed certificate reaches the API
 * within a minute.
 */
const CREDENTIALS_INTERVAL_MS = 45_000;
/**
 * Attached Secrets are reread less often than credentials, because a control plane has about a dozen and they rarely change.
 */
const ATTACHMENTS_INTERVAL_MS = 300_000;
const MISSING_OPTIONAL_INTERVAL_MS = 60_000;
const FAILED_INTERVAL_MS = 10_000;

export interface SecretsState {
  /** Changes when the content of the Secrets changes. The API stores it as `credentialsTag`. */
  readonly tag: string;
  /** The names of optional Secrets that do not exist. */
  readonly missing: readonly string[];
  /** Present only if this call read all Secrets. */
  readonly content?: { readonly credentials: TargetCredentials; readonly attached: AttachedSecrets };
}

interface Tracked {
  readonly generation: number | undefined;
  readonly credentialsDueAt: number;
  readonly attachmentsDueAt: number;
  readonly result:
    | { readonly error: Error }
    | {
        readonly credentialsDigest: string;
        readonly attachmentsDigest: string;
        readonly missing: readonly string[];
      };
}

/** Detects changes in the Secrets of targets. It keeps digests only, so its memory does not depend on their size. */
export class SecretTracker {
  readonly #kube: Pick<KubeClient, 'find'>;
  readonly #digestKey: string;
  readonly #stateByTargetUid = new Map<string, Tracked>();

  /** @param digestKey a secret that all controllers share, so that a tag cannot be used to guess a password */
  constructor(kube: Pick<KubeClient, 'find'>, digestKey: string) {
    this.#kube = kube;
    this.#digestKey = digestKey;
  }

  /** Whether {@link getOrRefreshState} would read all Secrets of the target. */
  needsFullRead({ metadata }: BackupTarget): boolean {
    const trackedState = this.#stateByTargetUid.get(metadata.uid!);
    return (
      trackedState === undefined ||
      trackedState.generation !== metadata.generation ||
      trackedState.attachmentsDueAt <= performance.now()
    );
  }

  /**
   * Returns the state of the target's Secrets, and rereads those whose refresh interval has passed.
   * @throws TargetProblem; ControllerError
   */
  async getOrRefreshState(target: BackupTarget): Promise<SecretsState> {
    if (this.needsFullRead(target)) return this.readAllSecrets(target);
    const trackedState = this.#stateByTargetUid.get(target.metadata.uid!)!;
    const { result: cachedDigestsOrError } = trackedState;
    if ('error' in cachedDigestsOrError) throw cachedDigestsOrError.error;
    if (trackedState.credentialsDueAt <= performance.now()) {
      const credentials = await this.#awaitAndCacheFailure(target, readCredentials(this.#kube, target));
      if (this.#digest(credentials) !== cachedDigestsOrError.credentialsDigest)
        return this.readAllSecrets(target);
      this.#stateByTargetUid.set(target.metadata.uid!, {
        ...trackedState,
        credentialsDueAt: performance.now() + CREDENTIALS_INTERVAL_MS,
      });
    }
    return {
      tag: cachedDigestsOrError.credentialsDigest + cachedDigestsOrError.attachmentsDigest,
      missing: cachedDigestsOrError.missing,
    };
  }

  /** Reads all Secrets of the target. @throws TargetProblem; ControllerError */
  async readAllSecrets(target: BackupTarget): Promise<Required<SecretsState>> {
    const credentials = await this.#awaitAndCacheFailure(target, readCredentials(this.#kube, target));
    const attachedSecrets = await this.#awaitAndCacheFailure(target, readAttachedSecrets(this.#kube, target));
    const { missing: missingSecretNames } = attachedSecrets;
    const [credentialsDigest, attachmentsDigest] = [this.#digest(credentials), this.#digest(attachedSecrets)];
    const now = performance.now();
    this.#stateByTargetUid.set(target.metadata.uid!, {
      generation: target.metadata.generation,
      credentialsDueAt: now + CREDENTIALS_INTERVAL_MS,
      attachmentsDueAt:
        now + (missingSecretNames.length > 0 ? MISSING_OPTIONAL_INTERVAL_MS : ATTACHMENTS_INTERVAL_MS),
      result: { credentialsDigest, attachmentsDigest, missing: missingSecretNames },
    });
    return {
      tag: credentialsDigest + attachmentsDigest,
      missing: missingSecretNames,
      content: { credentials, attached: attachedSecrets },
    };
  }

  /** Forgets all targets except those with these uids. */
  dropTargetsExcept(uids: ReadonlySet<string>): void {
    for (const uid of this.#stateByTargetUid.keys()) if (!uids.has(uid)) this.#stateByTargetUid.delete(uid);
  }

  async #awaitAndCacheFailure<Result>(
    { metadata }: BackupTarget,
    pendingRead: Promise<Result>,
  ): Promise<Result> {
    try {
      return await pendingRead;
    } catch (error) {
      const retryAtMs = performance.now() + FAILED_INTERVAL_MS;
      this.#stateByTargetUid.set(metadata.uid!, {
        generation: metadata.generation,
        credentialsDueAt: retryAtMs,
        attachmentsDueAt: retryAtMs,
        result: { error: error as Error },
      });
      throw error;
    }
  }

  #digest(content: object): string {
    return createHmac('sha256', this.#digestKey).update(JSON.stringify(content)).digest('hex').slice(0, 32);
  }
}
