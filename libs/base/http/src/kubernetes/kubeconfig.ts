/* Reads kubeconfigs by the rules of kubectl, which validates only the chosen context. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { decodeText } from '@etcd-kloset/errors';
import { parseAllDocuments } from 'yaml';
import { type Environment } from '../proxy-settings.ts';

interface KubeCluster {
  readonly server: string;
  readonly 'certificate-authority'?: string;
  readonly 'certificate-authority-data'?: string;
  readonly 'insecure-skip-tls-verify'?: boolean;
  readonly 'tls-server-name'?: string;
  readonly 'proxy-url'?: string;
  readonly extensions?: readonly { readonly name: string; readonly extension: unknown }[];
}

export interface ExecPlugin {
  readonly apiVersion?: string;
  readonly command: string;
  readonly args?: readonly string[];
  readonly env?: readonly { readonly name: string; readonly value: string }[];
  readonly installHint?: string;
  readonly provideClusterInfo?: boolean;
  readonly interactiveMode?: string;
}

export interface KubeUser {
  readonly 'client-certificate'?: string;
  readonly 'client-certificate-data'?: string;
  readonly 'client-key'?: string;
  readonly 'client-key-data'?: string;
  readonly token?: string;
  readonly tokenFile?: string;
  readonly 'token-file'?: string;
  readonly username?: string;
  readonly password?: string;
  readonly as?: string;
  readonly 'as-uid'?: string;
  readonly 'as-groups'?: readonly string[];
  readonly 'as-user-extra'?: Readonly<Record<string, readonly string[]>>;
  readonly 'auth-provider'?: object;
  readonly exec?: ExecPlugin;
}

/** One context of a kubeconfig. Its paths are absolute. */
export interface KubeTarget {
  readonly context: string;
  readonly namespace: string;
  readonly cluster: KubeCluster;
  readonly user: KubeUser;
  /** The pod's own API server is never reached through a proxy. */
  readonly isInCluster?: boolean;
}

/** Creates the caller's own error, so that each program keeps its error codes. */
export type KubeErrorFactory = (
  kind: 'kubeconfig' | 'unreachable',
  message: string,
  details: { readonly advice: string; readonly cause?: unknown },
) => Error;

type Fields = Record<string, unknown>;

interface KubeconfigFile {
  readonly folder: string;
  readonly content: Fields;
}

/**
 * @param files the value of KUBECONFIG: one file, or several of which the first definition of a name wins
 * @param context default: the current context
 */
export function loadKubeTarget(
  files: string,
  context: string | undefined,
  createError: KubeErrorFactory,
): KubeTarget {
  const configs = files
    .split(path.delimiter)
    .filter((file) => existsSync(file))
    .map((file) => readKubeconfig(file, createError));
  const fail = (problem: string, advice: string): never => {
    throw createError('kubeconfig', `the kubeconfig ${files} ${problem}`, { advice });
  };
  if (configs.length === 0) fail('does not exist', 'Check its path.');
  const name =
    context ?? (configs.map(({ content }) => content['current-context']).find(Boolean) as string | undefined);
  const chosen = findEntry(configs, 'context', name);
  if (chosen === undefined)
    fail(
      name === undefined ? 'has no current context' : `has no context ${name}`,
      '`kubectl config get-contexts` lists its contexts, and `kubectl config use-context` chooses one.',
    );
  const cluster = findEntry(configs, 'cluster', chosen!['cluster']) as KubeCluster | undefined;
  const user: KubeUser = findEntry(configs, 'user', chosen!['user']) ?? {};
  const server = typeof cluster?.server === 'string' ? completeServer(cluster) : '';
  if (!URL.canParse(server))
    fail(`has no valid server for the context ${name!}`, 'Check the cluster that this context names.');
  return {
    context: name!,
    namespace: (chosen!['namespace'] as string | undefined) ?? 'default',
    cluster: { ...cluster, server },
    user,
  };
}

function completeServer({ server }: KubeCluster): string {
  return (server.includes('://') ? '' : 'http://') + server.replace(/\/$/, '');
}

const PATH_FIELDS = new Set([
  'certificate-authority',
  'client-certificate',
  'client-key',
  'tokenFile',
  'token-file',
]);

/** Returns the fields of an entry without the empty ones, with paths that are relative to its file resolved. */
function findEntry(configs: readonly KubeconfigFile[], kind: string, name: unknown): Fields | undefined {
  for (const { folder, content } of configs) {
    const entries = content[`${kind}s`];
    const entry = (Array.isArray(entries) ? (entries as (Fields | null)[]) : []).findLast(
      (each) => name !== undefined && each?.['name'] === name,
    );
    if (entry === undefined) continue;
    const fields = Object.entries(entry?.[kind] ?? {}).filter(([, value]) => value !== null && value !== '');
    return Object.fromEntries(
      fields.map(([field, value]) => {
        if (PATH_FIELDS.has(field)) return [field, path.resolve(folder, String(value))];
        const command = field === 'exec' ? String((value as Fields)['command']) : '';
        return [
          field,
          command.includes('/') ? { ...(value as Fields), command: path.resolve(folder, command) } : value,
        ];
      }),
    );
  }
  return undefined;
}

function readKubeconfig(file: string, createError: KubeErrorFactory): KubeconfigFile {
  const fail = (problem: string, cause?: unknown): never => {
    throw createError('kubeconfig', `the kubeconfig ${file} ${problem}`, {
      advice: 'Check its permissions, and that kubectl accepts it.',
      cause,
    });
  };
  let text = '';
  try {
    text = decodeText(readFileSync(file));
  } catch (cause) {
    fail('cannot be read', cause);
  }
  const [document] = parseAllDocuments(text, { uniqueKeys: false, merge: true });
  // The parser's message is not shown, because it quotes the file, which holds credentials.
  const [error] = document?.errors ?? [];
  if (error !== undefined) fail(`is not valid YAML in line ${error.linePos?.[0].line ?? 1}`);
  const content: unknown = document?.toJS() ?? {};
  if (typeof content !== 'object' || Array.isArray(content)) fail('is not a YAML mapping');
  return { folder: path.dirname(path.resolve(file)), content: content as Fields };
}

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';

/** @returns undefined unless the process runs in a pod with a service account */
export function findInClusterTarget(environment: Environment): KubeTarget | undefined {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = environment;
  if (host === undefined || !existsSync(`${SERVICE_ACCOUNT}/token`)) return undefined;
  return {
    context: 'in-cluster',
    namespace: existsSync(`${SERVICE_ACCOUNT}/namespace`)
      ? readFileSync(`${SERVICE_ACCOUNT}/namespace`, 'utf8').trim()
      : 'default',
    cluster: {
      server: `https://${host.includes(':') ? `[${host}]` : host}:${port}`,
      'certificate-authority': `${SERVICE_ACCOUNT}/ca.crt`,
    },
    user: { tokenFile: `${SERVICE_ACCOUNT}/token` },
    isInCluster: true,
  };
}

/** Reads a setting that a kubeconfig gives either as Base64 or as a file. */
export function readDataOrFile(data: string | undefined, file: string | undefined): string | undefined {
  if (data !== undefined) return decodeText(Buffer.from(data, 'base64'));
  return file === undefined ? undefined : decodeText(readFileSync(file));
}
