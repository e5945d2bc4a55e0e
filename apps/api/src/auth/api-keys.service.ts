import {
  type ApiKeys,
  BOOT,
  type Boot,
  type Principal,
  createApiKeyAuthenticator,
  memoizeUntilInputChanges,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';

/** Looks up API keys in the current configuration, which can be reloaded. */
@Injectable()
export class ApiKeysService {
  readonly #getAuthenticator: () => ApiKeys;

  constructor(@Inject(BOOT) { config }: Boot) {
    this.#getAuthenticator = memoizeUntilInputChanges(() => config.api.keys, createApiKeyAuthenticator);
  }

  authenticate(token: string): Principal | undefined {
    return this.#getAuthenticator().authenticate(token);
  }

  findPrincipalByHash(hash: string): Principal | undefined {
    return this.#getAuthenticator().findPrincipalByHash(hash);
  }
}
