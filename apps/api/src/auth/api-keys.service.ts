import {
  type ApiKeys,
  BOOT,
  type Boot,
  type Principal,
  createApiKeyAuthenticator,
  rebuildOnChange,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';

/** Looks up API keys in the current configuration, which can be reloaded. */
@Injectable()
export class ApiKeysService {
  readonly #current: () => ApiKeys;

  constructor(@Inject(BOOT) { config }: Boot) {
    this.#current = rebuildOnChange(() => config.api.keys, createApiKeyAuthenticator);
  }

  authenticate(token: string): Principal | undefined {
    return this.#current().authenticate(token);
  }

  findPrincipalByHash(hash: string): Principal | undefined {
    return this.#current().findPrincipalByHash(hash);
  }
}
