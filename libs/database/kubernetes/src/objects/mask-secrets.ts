import { createHmac, randomBytes } from 'node:crypto';
import { type ObjectType } from '../decode/decode-object.ts';
import {
  getAtPath,
  isObject,
  type Json,
  type JsonObject,
  getOwnProperty,
  setField,
  getStringAtPath,
  toJson,
} from '../json.ts';
import { formatKindAndGroup } from './manifest.ts';

/** Fields whose values are secret. */
const SECRET: Readonly<Record<string, readonly string[]>> = {
  Secret: ['data', 'stringData'],
  'OAuthClient.oauth.openshift.io': ['secret', 'additionalSecrets'],
  'OAuthAccessToken.oauth.openshift.io': ['authorizeToken', 'refreshToken'],
  'OAuthAuthorizeToken.oauth.openshift.io': ['codeChallenge'],
};
/**
 * Annotations that can contain secrets. kubectl and kapp keep a full copy of the object in an annotation, and OpenShift
 * keeps the token of a pull secret there.
 */
const SECRET_ANNOTATIONS = [
  'kubectl.kubernetes.io/last-applied-configuration',
  'kapp.k14s.io/original',
  'openshift.io/token-secret.value',
];

/** Whether objects of this type contain secrets that must be masked. */
export function typeHasSecretFields({ apiVersion, kind }: ObjectType): boolean {
  return getOwnProperty(SECRET, formatKindAndGroup({ apiVersion, kind })) !== undefined;
}

const key = randomBytes(32);

/**
 * Returns the object with its secret values masked. Within one process, equal values of the same field get
 * equal masks, so a diff still shows what changed. The masks are keyed hashes and cannot be used to guess a
 * value.
 */
export function maskSecrets(object: JsonObject): JsonObject {
  const secretFieldNames = getOwnProperty(SECRET, formatKindAndGroup(object));
  if (secretFieldNames === undefined) return object;
  const qualifiedName = `${getStringAtPath(object, 'metadata', 'namespace')}/${getStringAtPath(object, 'metadata', 'name')}`;
  const maskedObject: Record<string, Json> = { ...object };
  for (const name of secretFieldNames)
    if (object[name] !== undefined) maskedObject[name] = maskValue(object[name], `${qualifiedName}/${name}`);
  const annotations = getAtPath(object, 'metadata', 'annotations');
  if (!isObject(annotations)) return maskedObject;
  const maskedAnnotations: Record<string, Json> = { ...annotations };
  for (const name of SECRET_ANNOTATIONS)
    if (annotations[name] !== undefined)
      maskedAnnotations[name] = maskValue(annotations[name], `${qualifiedName}/${name}`);
  maskedObject['metadata'] = { ...(object['metadata'] as JsonObject), annotations: maskedAnnotations };
  return maskedObject;
}

function maskValue(value: Json, fieldPath: string): Json {
  if (value === null) return value;
  if (!isObject(value))
    return `masked:${createHmac('sha256', key)
      .update(`${fieldPath}\0${toJson(value)}`)
      .digest('hex')
      .slice(0, 12)}`;
  const maskedObject: Record<string, Json> = {};
  for (const [name, child] of Object.entries(value))
    setField(maskedObject, name, maskValue(child, `${fieldPath}/${name}`));
  return maskedObject;
}
