import { readFile } from 'node:fs/promises';
import { type IncomingMessage } from 'node:http';
import { request } from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { buildTlsContext } from '@etcd-kloset/http';
import { InstallerError } from './errors.ts';

export type SecretData = Readonly<Record<string, string>>;

/** The Secrets of one namespace. There is no update, so a key can never be overwritten. */
export interface Secrets {
  read(name: string): Promise<SecretData | undefined>;
  /** @returns false if the Secret exists already, in which case it is left unchanged */
  create(name: string, data: SecretData): Promise<boolean>;
  remove(name: string): Promise<void>;
}

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const TIMEOUT_MS = 30_000;

/**
 * Argo CD prunes objects with `app.kubernetes.io/instance` that it did not render, so these Secrets do not have that label.
 */
const LABELS = {
  'app.kubernetes.io/part-of': 'etcd-kloset',
  'app.kubernetes.io/managed-by': 'etcd-kloset-setup',
};

/** Opens the Secrets of this pod's namespace with the pod's service account. */
export async function createInClusterSecretsClient(env: NodeJS.ProcessEnv): Promise<Secrets> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = env;
  if (host === undefined)
    throw new InstallerError('installer.usage', 'The setup must run in a Kubernetes pod.');
  const readServiceAccountFile = (name: string): Promise<string> =>
    readFile(path.join(SERVICE_ACCOUNT, name), 'utf8');
  const namespace = await readServiceAccountFile('namespace');
  const secureContext = buildTlsContext({ ca: await readServiceAccountFile('ca.crt') });
  const token = await readServiceAccountFile('token');

  /** @returns the response body, or undefined if the response has the status `toleratedStatus` */
  async function callSecretsApi(
    method: string,
    name: string,
    toleratedStatus: number,
    body?: object,
  ): Promise<string | undefined> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const options = {
        host,
        port,
        secureContext,
        method,
        signal: AbortSignal.timeout(TIMEOUT_MS),
        path: `/api/v1/namespaces/${namespace}/secrets${method === 'POST' ? '' : `/${name}`}`,
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      };
      request(options, resolve).on('error', reject).end(JSON.stringify(body));
    });
    const responseBody = await text(response);
    if (response.statusCode === toleratedStatus) return undefined;
    if (response.statusCode! < 300) return responseBody;
    throw new InstallerError(
      'installer.kubernetes',
      `Kubernetes rejected ${method} of the Secret ${name} with status ${response.statusCode!}: ${responseBody}`,
    );
  }

  return {
    async read(name) {
      const responseBody = await callSecretsApi('GET', name, 404);
      if (responseBody === undefined) return undefined;
      const { data = {} } = JSON.parse(responseBody) as { data?: SecretData };
      return Object.fromEntries(
        Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
      );
    },
    async create(name, stringData) {
      const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name, labels: LABELS }, stringData };
      return (await callSecretsApi('POST', name, 409, secret)) !== undefined;
    },
    async remove(name) {
      await callSecretsApi('DELETE', name, 404);
    },
  };
}
