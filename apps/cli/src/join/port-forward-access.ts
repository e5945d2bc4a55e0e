import { isDeepStrictEqual } from 'node:util';
import { type KubeCredentials } from '@etcd-kloset/hosts';
import { KubeTransport } from '@etcd-kloset/http/kubernetes';
import { DAY_MS } from '@etcd-kloset/timing';
import { CliError } from '../cli-error.ts';
import { type Environment } from '../options/resolve-options.ts';

interface KubeObject {
  readonly metadata: { readonly uid: string; readonly resourceVersion: string };
  readonly [field: string]: unknown;
}

const NAME = 'etcd-kloset-port-forward';
const NAMESPACE = 'kube-system';
const RBAC_GROUP = 'rbac.authorization.k8s.io';
const SERVICE_ACCOUNTS = `/api/v1/namespaces/${NAMESPACE}/serviceaccounts`;
const RBAC = `/apis/${RBAC_GROUP}/v1/namespaces/${NAMESPACE}`;
/** The token is replaced after half of its lifetime, so backups outlast a join job that has stopped by weeks. */
const TOKEN_LIFETIME_MS = 90 * DAY_MS;

/** Maintains the service account with which the services may port-forward to the etcd pods, and do nothing else. */
export class PortForwardAccess {
  readonly #transport: KubeTransport;

  constructor(
    { server, ca, cert, key }: KubeCredentials,
    { environment, signal }: { readonly environment: Environment; readonly signal: AbortSignal },
  ) {
    const toBase64 = (pem: string): string => Buffer.from(pem).toString('base64');
    this.#transport = new KubeTransport({
      loadTarget: () => ({
        context: 'of admin.conf',
        namespace: NAMESPACE,
        cluster: { server: server.replace(/\/$/, ''), 'certificate-authority-data': toBase64(ca) },
        user: { 'client-certificate-data': toBase64(cert), 'client-key-data': toBase64(key) },
        isInCluster: true,
      }),
      createError: (_kind, message, details) => new CliError('join.kubernetes', message, details),
      environment,
      userAgent: 'etcd-kloset-join',
      timeoutMs: 30_000,
      loginTimeoutMs: 30_000,
      maxAttempts: 3,
      maxRetryAfterMs: 5000,
      signal,
    });
  }

  /** @returns the UID of the service account. The tokens of an account that was deleted are void. */
  async allowMembers(memberNames: readonly string[]): Promise<string> {
    const resourceNames = memberNames.map((name) => `etcd-${name.toLowerCase()}`).sort();
    const account = await this.#ensure(SERVICE_ACCOUNTS, { automountServiceAccountToken: false });
    await this.#ensure(`${RBAC}/roles`, {
      rules: [{ apiGroups: [''], resources: ['pods/portforward'], resourceNames, verbs: ['get', 'create'] }],
    });
    await this.#ensure(`${RBAC}/rolebindings`, {
      roleRef: { apiGroup: RBAC_GROUP, kind: 'Role', name: NAME },
      subjects: [{ kind: 'ServiceAccount', name: NAME, namespace: NAMESPACE }],
    });
    return account.metadata.uid;
  }

  /** The API server may grant a shorter lifetime than the requested one. */
  async issueToken(): Promise<{ token: string; renewAt: string }> {
    const request = { spec: { expirationSeconds: TOKEN_LIFETIME_MS / 1000 } };
    const { status } = (await this.#send('POST', `${SERVICE_ACCOUNTS}/${NAME}/token`, request))!;
    const { token, expirationTimestamp } = status as Record<'token' | 'expirationTimestamp', string>;
    return { token, renewAt: new Date((Date.now() + Date.parse(expirationTimestamp)) / 2).toISOString() };
  }

  close(): void {
    this.#transport.close();
  }

  /** Writes an object only if it is missing or differs. */
  async #ensure(collection: string, fields: Readonly<Record<string, unknown>>): Promise<KubeObject> {
    const existing = await this.#send('GET', `${collection}/${NAME}`);
    if (existing === undefined)
      return (await this.#send('POST', collection, { metadata: { name: NAME }, ...fields }))!;
    if (Object.entries(fields).every(([field, value]) => isDeepStrictEqual(existing[field], value)))
      return existing;
    return (await this.#send('PATCH', `${collection}/${NAME}`, fields))!;
  }

  /** @returns undefined if a GET finds no object */
  async #send(method: string, path: string, body?: object): Promise<KubeObject | undefined> {
    const { status, text } = await this.#transport.request({
      method,
      path,
      body: body && JSON.stringify(body),
    });
    if (status < 300) return JSON.parse(text) as KubeObject;
    if (status === 404 && method === 'GET') return undefined;
    throw new CliError(
      status === 409 ? 'join.conflict' : 'join.kubernetes',
      `The Kubernetes API server answered ${method} ${path} with ${status}: ${text.slice(0, 500)}`,
      {
        advice:
          'Check that /etc/kubernetes/admin.conf on this host is valid, and may manage roles in kube-system.',
      },
    );
  }
}
