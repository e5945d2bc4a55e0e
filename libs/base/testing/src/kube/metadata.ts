import { mapField, type Message, varintField, textField, repeatedField } from './protobuf.ts';

interface Owner {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

/** One writer's entry in metadata.managedFields. */
export interface ManagedFields {
  readonly manager: string;
  readonly apiVersion: string;
  /** Seconds since 1970. */
  readonly time: number;
  /** What the manager owns, in the notation of FieldsV1. */
  readonly fields: string;
  readonly subresource?: string;
}

export interface Metadata {
  readonly name: string;
  readonly generateName?: string;
  readonly namespace?: string;
  readonly uid: string;
  readonly generation?: number;
  /** Seconds since 1970. */
  readonly created: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly owner?: Owner;
  readonly managed?: readonly ManagedFields[];
}

/** metav1.ObjectMeta. */
export function encodeObjectMeta(meta: Metadata): Message {
  return [
    textField(1, meta.name),
    textField(2, meta.generateName ?? ''),
    textField(3, meta.namespace ?? ''),
    textField(4, ''),
    textField(5, meta.uid),
    textField(6, ''),
    varintField(7, meta.generation ?? 0),
    textField(8, encodeTime(meta.created)),
    mapField(11, meta.labels ?? {}),
    mapField(12, meta.annotations ?? {}),
    textField(13, meta.owner && encodeOwnerReference(meta.owner)),
    repeatedField(17, (meta.managed ?? []).map(encodeManagedFields)),
  ].join('');
}

/** metav1.Time. */
export function encodeTime(seconds: number): Message {
  return varintField(1, seconds) + varintField(2, 0);
}

/** Formats a time as it appears in JSON objects. */
export function formatIsoTime(seconds: number): string {
  return `${new Date(seconds * 1000).toISOString().slice(0, 19)}Z`;
}

function encodeOwnerReference(owner: Owner): Message {
  return [
    textField(1, owner.kind),
    textField(3, owner.name),
    textField(4, owner.uid),
    textField(5, owner.apiVersion),
    varintField(6, 1),
    varintField(7, 1),
  ].join('');
}

function encodeManagedFields(entry: ManagedFields): Message {
  return [
    textField(1, entry.manager),
    textField(2, 'Update'),
    textField(3, entry.apiVersion),
    textField(4, encodeTime(entry.time)),
    textField(6, 'FieldsV1'),
    textField(7, textField(1, entry.fields)),
    textField(8, entry.subresource ?? ''),
  ].join('');
}
