import {
  type ApiKeys,
  BOOT,
  type Boot,
  hashApiKey,
  type JoinKeyConfig,
  type Principal,
  createApiKeyAuthenticator,
  memoizeUntilInputChanges,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';

/** Looks up API keys in the current configuration, which can be reloaded. */
@Injectable()
export class ApiKeysService {
  readonly #getAuthenticator: () => ApiKeys;
  readonly #config: Boot['config'];

  constructor(@Inject(BOOT) { config }: Boot) {
    this.#config = config;
    this.#getAuthenticator = memoizeUntilInputChanges(() => config.api.keys, createApiKeyAuthenticator);
  }

  authenticate(token: string): Principal | undefined {
    return this.#getAuthenticator().authenticate(token);
  }

  /** The time of the comparison can reveal only the hash, which does not help to find the key. */
  findJoinKey(token: string): JoinKeyConfig | undefined {
    const tokenHash = hashApiKey(token);
    return this.#config.api.joinKeys.find(({ hash }) => hash === tokenHash);
  }

  findPrincipalByHash(hash: string): Principal | undefined {
    return this.#getAuthenticator().findPrincipalByHash(hash);
  }
}
