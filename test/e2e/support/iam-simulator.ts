/* Decides requests with `pbac`, an independent implementation of AWS's policy language. */
import { createRequire } from 'node:module';
import { type S3Policy } from '@etcd-kloset/storage/s3-access';
import { type HttpPlan } from '@etcd-kloset/testing';
import { DAY_MS } from '@etcd-kloset/timing';

export interface IamRequest {
  readonly action: string;
  readonly resource: string;
  /** The condition keys of the request, such as `s3:if-none-match`. */
  readonly keys?: Readonly<Record<string, string | number | undefined>>;
}

interface Engine {
  conditions: object;
  getContextValue: (key: string) => unknown;
  evaluate: (request: IamRequest) => boolean;
}

const Pbac = createRequire(import.meta.url)('pbac') as new (policy: S3Policy, options: object) => Engine;

export function isAllowed(policy: S3Policy, request: IamRequest): boolean {
  // AWS writes numbers as strings, and the library needs numbers.
  const withNumbers = JSON.parse(JSON.stringify(policy).replaceAll(/"(\d+)"/g, '$1')) as S3Policy;
  // The library's schema is narrower than AWS's grammar, in which a single resource needs no list.
  const engine = new Pbac(withNumbers, { validateSchema: false, validatePolicies: false });
  // The library cannot represent an absent key, so this replaces its lookup and its `Null` operator.
  engine.getContextValue = (key) => request.keys?.[key];
  const Null = (value: unknown, isAbsent: string): boolean => String(value === undefined) === isAbsent;
  engine.conditions = { ...engine.conditions, Null };
  return engine.evaluate(request);
}

const BUCKET_ACTIONS: Readonly<Record<string, string>> = {
  'list-type': 's3:ListBucket',
  versions: 's3:ListBucketVersions',
  versioning: 's3:GetBucketVersioning',
  'object-lock': 's3:GetBucketObjectLockConfiguration',
  lifecycle: 's3:GetLifecycleConfiguration',
  encryption: 's3:GetEncryptionConfiguration',
};

/** Lists the permissions that AWS checks for a path-style request. An unknown request needs an action that nobody has. */
export function toIamRequests({ method, url, headers }: Parameters<HttpPlan>[0], body: string): IamRequest[] {
  const { pathname, searchParams: query } = new URL(url, 'http://s3');
  const resource = `arn:aws:s3:::${decodeURIComponent(pathname).replace(/^\/|\/$/g, '')}`;
  if (method === 'POST' && query.has('delete'))
    return Array.from(body.matchAll(/<Key>(.*?)<\/Key><VersionId>/g), ([, key]) => ({
      action: 's3:DeleteObjectVersion',
      resource: `${resource}/${key!}`,
    }));
  const until = headers['x-amz-object-lock-retain-until-date'] ?? /<RetainUntilDate>(.*?)</.exec(body)?.[1];
  const keys = {
    's3:if-none-match': headers['if-none-match'],
    's3:object-lock-remaining-retention-days':
      until === undefined ? undefined : Math.ceil((Date.parse(String(until)) - Date.now()) / DAY_MS),
  };
  const listActions = (): (string | undefined)[] => {
    if (!resource.includes('/'))
      return [
        method === 'GET' ? [...query.keys()].map((name) => BUCKET_ACTIONS[name]).find(Boolean) : undefined,
      ];
    const verb = { GET: 'Get', HEAD: 'Get', PUT: 'Put', DELETE: 'Delete' }[method];
    if (
      verb === undefined ||
      [...query.keys()].some((name) => !['versionId', 'retention', 'x-id'].includes(name))
    )
      return [undefined];
    if (query.has('retention')) return [`s3:${verb}ObjectRetention`];
    if (verb === 'Put')
      return until === undefined ? ['s3:PutObject'] : ['s3:PutObject', 's3:PutObjectRetention'];
    return [`s3:${verb}Object${query.has('versionId') ? 'Version' : ''}`];
  };
  return listActions().map((action = `unknown: ${method} ${url}`) => ({ action, resource, keys }));
}
