import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { KubeConfig } from '@kubernetes/client-node';
import { parse } from 'yaml';
import { ControllerError } from '../errors.ts';

/** Provides the current kubeconfig to a client. */
export interface KubeconfigSource {
  /** @throws ControllerError `controller.bad-kubeconfig` */
  current(): KubeConfig;
  /** Drops cached credentials, after the server has rejected them. */
  invalidate(): void;
}

/** A kubeconfig file, which is loaded again when its content changes. */
export class KubeconfigFile implements KubeconfigSource {
  readonly #file: string;
  /** Reused while the file is unchanged, because it caches the token of an `exec` credential helper. */
  #loadedConfig: { readonly text: string; readonly config: KubeConfig } | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  current(): KubeConfig {
    const file = this.#file;
    try {
      const text = readFileSync(file, 'utf8');
      if (this.#loadedConfig?.text !== text) {
        const config = new KubeConfig();
        config.loadFromString(text);
        config.makePathsAbsolute(path.dirname(file));
        this.#loadedConfig = { text, config };
      }
      applyTokenFile(this.#loadedConfig.config, text, path.dirname(file));
      return this.#loadedConfig.config;
    } catch (cause) {
      // A YAML error is not attached as the cause, because it quotes the file, which holds credentials.
      const isSystemError = cause instanceof Error && 'syscall' in cause;
      throw new ControllerError('controller.bad-kubeconfig', `The kubeconfig ${file} cannot be read.`, {
        advice: 'Check that it and the files it names exist and are readable, and that it is YAML or JSON.',
        context: { file },
        retryable: true,
        cause: isSystemError ? cause : undefined,
      });
    }
  }

  invalidate(): void {
    this.#loadedConfig = undefined;
  }
}

/** Applies a user's `tokenFile`, which kubectl reads but the client library ignores. */
function applyTokenFile(config: KubeConfig, text: string, folder: string): void {
  const { users = [] } = parse(text) as { users?: { name: string; user?: { tokenFile?: string } }[] };
  const user = config.getCurrentUser();
  const tokenFile = users.find(({ name }) => name === user?.name)?.user?.tokenFile;
  if (user === null || tokenFile === undefined) return;
  Object.assign(user, { token: readFileSync(path.resolve(folder, tokenFile), 'utf8').trim() });
}

export function createFixedKubeconfig(config: KubeConfig): KubeconfigSource {
  return { current: () => config, invalidate: () => undefined };
}

const TOKEN = '/var/run/secrets/kubernetes.io/serviceaccount/token';

/**
 * Uses the kubeconfig file if one is given, and otherwise the pod's service account. The file is not read
 * until first use.
 * @throws ControllerError `controller.not-configured`
 */
export function findKubeconfig(file: string | undefined, env = process.env): KubeconfigSource {
  if (file !== undefined) return new KubeconfigFile(file);
  if (env['KUBERNETES_SERVICE_HOST'] === undefined || !existsSync(TOKEN))
    throw new ControllerError(
      'controller.not-configured',
      'No kubeconfig is configured, and the controller does not run in a pod with a service account.',
      { advice: 'Set controller.kubeconfigFile to the path of a kubeconfig.' },
    );
  const config = new KubeConfig();
  config.loadFromCluster();
  return createFixedKubeconfig(config);
}
