import {
  formatKindAndGroup,
  getAtPath,
  getStringAtPath,
  isObject,
  type Json,
  type JsonObject,
  type ObjectKey,
  toManifest,
} from '@etcd-kloset/kubernetes';

export function getMetadata(object: JsonObject | undefined, ...path: readonly string[]): string {
  return getStringAtPath(object, 'metadata', ...path);
}

export function getList(json: Json | undefined, ...path: readonly string[]): readonly JsonObject[] {
  const value = getAtPath(json, ...path);
  return Array.isArray(value) ? (value as readonly JsonObject[]) : [];
}

export function getFinalizers(object: JsonObject): readonly string[] {
  return (getAtPath(object, 'metadata', 'finalizers') ?? []) as readonly string[];
}

export function getFields(json: Json | undefined, ...path: readonly string[]): JsonObject {
  const value = getAtPath(json, ...path);
  return isObject(value) ? value : {};
}

export function withoutFields(object: JsonObject, ...names: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)));
}

/** Returns a copy in which some fields of `metadata`, `spec` or another section are replaced. */
export function withFields(object: JsonObject, section: string, fields: JsonObject): JsonObject {
  return { ...object, [section]: { ...getFields(object, section), ...fields } };
}

/** @param kindAndGroup such as `Pod` or `Job.batch` */
export function isKind(object: JsonObject | undefined, ...kindAndGroup: readonly string[]): boolean {
  return object !== undefined && kindAndGroup.includes(formatKindAndGroup(object));
}

export function isTerminating(object: JsonObject | undefined): boolean {
  return getMetadata(object, 'deletionTimestamp') !== '';
}

/** Returns the name of the release if the object is one of Helm's records. */
export function findHelmRelease(object: JsonObject | undefined): string | undefined {
  const isRecord = isKind(object, 'Secret', 'ConfigMap') && getMetadata(object, 'labels', 'owner') === 'helm';
  return isRecord ? getMetadata(object, 'labels', 'name') : undefined;
}

/** Helm marks a release before it deletes the first object. */
export function isMarkedForDeletion(object: JsonObject): boolean {
  return (
    isTerminating(object) ||
    (findHelmRelease(object) !== undefined && getMetadata(object, 'labels', 'status').startsWith('uninstall'))
  );
}

export function isFinishedJob(object: JsonObject): boolean {
  return getList(object, 'status', 'conditions').some(
    ({ type, status }) => (type === 'Complete' || type === 'Failed') && status === 'True',
  );
}

/**
 * Returns the fields that users and their tools set, which are the ones that a revert compares. It omits the status, and
 * what the cluster assigns, such as addresses and volume bindings. Finalizers and owners have rules of their own.
 */
export function toContent(object: JsonObject): JsonObject {
  const { manifest } = toManifest(object, { recreate: ['volumes', 'addresses'] });
  const content = {
    ...withoutFields(manifest, 'apiVersion', 'kind', 'status'),
    metadata: {
      labels: getFields(manifest, 'metadata', 'labels'),
      annotations: getFields(manifest, 'metadata', 'annotations'),
    },
  };
  const spec = getFields(manifest, 'spec');
  if (isKind(object, 'PersistentVolume')) return { ...content, spec: withoutFields(spec, 'claimRef') };
  if (!isKind(object, 'Node')) return content;
  // The node controller adds and removes these taints as the node's health changes.
  const taints = getList(spec, 'taints').filter(
    (taint) => !getStringAtPath(taint, 'key').startsWith('node.kubernetes.io/'),
  );
  return { ...content, spec: { ...withoutFields(spec, 'taints'), ...(taints.length > 0 && { taints }) } };
}

/** Such as `deployments`, or `widgets.example.com` for a group with a domain. kubectl accepts both. */
export function formatResource({ resource, group }: ObjectKey): string {
  return group?.includes('.') === true ? `${resource}.${group}` : resource;
}

/** Such as `deployments shop/web`. */
export function formatObjectName(place: ObjectKey): string {
  return `${formatResource(place)} ${place.namespace === undefined ? '' : `${place.namespace}/`}${place.name ?? ''}`;
}
