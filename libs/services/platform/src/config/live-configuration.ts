import { isDeepStrictEqual } from 'node:util';
import { describeRedis } from '@etcd-kloset/jobs/internal';
import { invalidConfigurationError } from '../errors.ts';
import { type Configuration } from './configuration.ts';

type Listener = (before: Reloadable, after: Reloadable) => void;
type Reloadable = Pick<Configuration, 'api' | 'clusters' | 'webhooks'>;

/** These properties describe the configuration file and are not settings, so a change to them needs no restart. */
const NOT_SETTINGS: readonly string[] = ['file', 'isFileEmpty', 'unknownVariables'];

/** The configuration of a running process. API keys, OpenID groups, webhooks and clusters can be replaced; the rest is fixed. */
export class LiveConfiguration {
  /**
   * The current configuration. Its `api`, `clusters` and `webhooks` are getters: read them when they are needed, and do
   * not keep them.
   */
  readonly view: Configuration;
  /** Why the last version of the file was rejected, while an older one is in use. */
  rejection: string | undefined;
  readonly #listeners = new Set<Listener>();
  #current: Reloadable;

  constructor(initial: Configuration) {
    const { api, clusters, webhooks } = initial;
    this.#current = { api, clusters, webhooks };
    const getCurrentSettings = (): Reloadable => this.#current;
    this.view = {
      ...initial,
      get api() {
        return getCurrentSettings().api;
      },
      get clusters() {
        return getCurrentSettings().clusters;
      },
      get webhooks() {
        return getCurrentSettings().webhooks;
      },
    };
  }

  /**
   * Takes over the parts of `next` that can change while the process runs.
   *
   * @returns whether one of them changed, and the sections with other changes, which need a restart
   * @throws PlatformError `config.invalid` if a cluster needs a store that this process does not have; nothing is changed then
   */
  applyReloadableSettings(next: Configuration): {
    readonly changed: boolean;
    readonly needsRestart: string[];
  } {
    const unknownStoreProblems = Object.values(next.clusters)
      .filter(({ store }) => !Object.hasOwn(this.view.stores, store))
      .map(({ name }) => ({
        path: `clusters.${name}.store`,
        message: 'is a new store, which needs a restart.',
      }));
    if (unknownStoreProblems.length > 0) throw invalidConfigurationError(next.file, unknownStoreProblems);

    const previousSettings = this.#current;
    const { openid } = previousSettings.api;
    // Drop all groups if the issuer changed. The old provider stays in use until a restart, and the new group names do
    // not apply to it.
    const nextOpenIdGroups = next.api.openid?.issuer === openid?.issuer ? next.api.openid?.groups : undefined;
    const mergedApiSettings = {
      ...previousSettings.api,
      keys: next.api.keys,
      joinKeys: next.api.joinKeys,
      openid: openid && { ...openid, groups: nextOpenIdGroups ?? [] },
    };
    const nextSettings = { api: mergedApiSettings, clusters: next.clusters, webhooks: next.webhooks };
    const hasChanged = !isDeepStrictEqual(previousSettings, nextSettings);
    if (hasChanged) {
      this.#current = nextSettings;
      for (const listener of this.#listeners) listener(previousSettings, nextSettings);
    }
    const sectionsNeedingRestart = (Object.keys(next) as (keyof Configuration)[]).filter(
      (key) =>
        !NOT_SETTINGS.includes(key) &&
        !isDeepStrictEqual(getSectionForRestartCheck(next, key), getSectionForRestartCheck(this.view, key)),
    );
    return { changed: hasChanged, needsRestart: sectionsNeedingRestart };
  }

  /** @returns a function that removes the listener */
  onChange(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** The credentials in `redis.urlFile` are read for every connection, so they need no restart. */
function getSectionForRestartCheck(config: Configuration, key: keyof Configuration): unknown {
  const { redis } = config;
  return key === 'redis' && redis.urlFile !== undefined
    ? { ...redis, url: describeRedis(redis.url) }
    : config[key];
}

/** A getter that calls `build` again only when the result of `readInput` is another object. */
export function memoizeUntilInputChanges<Input, Output>(
  readInput: () => Input,
  build: (input: Input) => Output,
): () => Output {
  let lastInput = readInput();
  let cachedOutput = build(lastInput);
  return () => {
    if (readInput() !== lastInput) cachedOutput = build((lastInput = readInput()));
    return cachedOutput;
  };
}
