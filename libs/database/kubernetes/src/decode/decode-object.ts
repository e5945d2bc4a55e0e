import { getAtPath, isObject, type Json, type JsonObject, parseJson } from '../json.ts';
import { type FieldFilter, MessageDecoder } from './decode-message.ts';
import { findMessageTypeName } from './field-table.ts';
import { WireReader } from './wire-reader.ts';

export interface KubernetesObject {
  readonly apiVersion: string;
  readonly kind: string;
  /**
   * The object as `kubectl get -o json` shows it, including apiVersion and kind. Only
   * `metadata.resourceVersion` is missing, because the API server derives it from the revision of the key.
   */
  readonly object: JsonObject;
  readonly encoding: 'protobuf' | 'json';
  /**
   * Fields that are not in the field table, such as `spec.#57`. Objects from newer releases can have them.
   */
  readonly unknownFields: readonly string[];
}

export interface ObjectType {
  readonly apiVersion: string;
  readonly kind: string;
}

const BRACE = 0x7b;

const PROTOBUF = Buffer.from('k8s\0');

const ENCRYPTED = Buffer.from('k8s:enc:');

/**
 * Decodes an etcd value into a Kubernetes object. Custom resources, their definitions and API services are
 * stored as JSON, and everything else as protobuf.
 * @returns undefined if the value is not a Kubernetes object or its kind is unknown. See {@link readObjectType}.
 */
export function decodeObject(value: Uint8Array): KubernetesObject | undefined {
  return value[0] === BRACE ? decodeJsonObject(value) : decodeProtobufObject(value);
}

/**
 * Decodes only the type and the metadata of a protobuf object, without `managedFields`. That is a small part of most objects.
 *
 * @returns undefined for any other value. JSON cannot be decoded in part
 */
export function decodeObjectMetadata(value: Uint8Array): JsonObject | undefined {
  const decoded = decodeProtobufObject(value, (name, depth) =>
    depth === 0 ? name !== 'metadata' : depth === 1 && name === 'managedFields',
  );
  if (decoded === undefined) return undefined;
  return { apiVersion: decoded.apiVersion, kind: decoded.kind, metadata: decoded.object['metadata'] ?? {} };
}

function decodeProtobufObject(value: Uint8Array, isSkipped?: FieldFilter): KubernetesObject | undefined {
  const envelope = parseEnvelope(value);
  const messageTypeName =
    envelope === undefined ? undefined : findMessageTypeName(envelope.apiVersion, envelope.kind);
  if (envelope === undefined || messageTypeName === undefined) return undefined;
  const { apiVersion, kind, raw } = envelope;
  const decoder = new MessageDecoder(isSkipped);
  const fields = undefinedIfMalformed(() => decoder.decode(new WireReader(raw), messageTypeName));
  if (fields === undefined) return undefined;
  const object = { apiVersion, kind, ...(fields as JsonObject) };
  return { apiVersion, kind, object, encoding: 'protobuf', unknownFields: [...decoder.unknown] };
}

/** Reads only the apiVersion and kind of a value. This also works for values that cannot be fully decoded. */
export function readObjectType(value: Uint8Array): ObjectType | 'encrypted' | undefined {
  if (isEncrypted(value)) return 'encrypted';
  const { apiVersion, kind } =
    parseEnvelope(value) ?? (value[0] === BRACE ? decodeJsonObject(value) : undefined) ?? {};
  return apiVersion === undefined || kind === undefined ? undefined : { apiVersion, kind };
}

/** Whether the API server encrypted the value before storing it in etcd. */
export function isEncrypted(value: Uint8Array): boolean {
  return ENCRYPTED.equals(value.subarray(0, ENCRYPTED.length));
}

/** Parses the envelope around every protobuf object (`runtime.Unknown` in apimachinery). */
function parseEnvelope(value: Uint8Array): (ObjectType & { readonly raw: Uint8Array }) | undefined {
  if (!PROTOBUF.equals(value.subarray(0, PROTOBUF.length))) return undefined;
  return undefinedIfMalformed(() => {
    const wire = new WireReader(value.subarray(PROTOBUF.length));
    const envelope = { apiVersion: '', kind: '', raw: new Uint8Array() as Uint8Array };
    while (wire.offset < wire.length) {
      const tag = Number(wire.readVarint());
      if (tag === 0x0a) Object.assign(envelope, parseTypeMeta(new WireReader(wire.readBytes())));
      else if (tag === 0x12) envelope.raw = wire.readBytes();
      else wire.skip(tag & 7);
    }
    return envelope.kind === '' ? undefined : envelope;
  });
}

function parseTypeMeta(wire: WireReader): Partial<ObjectType> {
  const objectType: { apiVersion?: string; kind?: string } = {};
  while (wire.offset < wire.length) {
    const tag = Number(wire.readVarint());
    if (tag === 0x0a) objectType.apiVersion = wire.readString();
    else if (tag === 0x12) objectType.kind = wire.readString();
    else wire.skip(tag & 7);
  }
  return objectType;
}

function decodeJsonObject(value: Uint8Array): KubernetesObject | undefined {
  const json = undefinedIfMalformed(() => parseJson(new TextDecoder('utf-8', { fatal: true }).decode(value)));
  if (!isObject(json)) return undefined;
  const { apiVersion, kind, ...fields } = convertCrdToV1(json);
  if (typeof apiVersion !== 'string' || typeof kind !== 'string') return undefined;
  return { apiVersion, kind, object: { apiVersion, kind, ...fields }, encoding: 'json', unknownFields: [] };
}

/** Returns undefined if `decode` fails because the bytes are malformed. */
function undefinedIfMalformed<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof RangeError || error instanceof SyntaxError || error instanceof TypeError)
      return undefined;
    throw error;
  }
}

const BETA = 'apiextensions.k8s.io/v1beta1';

/**
 * Converts a CustomResourceDefinition from v1beta1 to v1, as the API server does. API servers still store
 * definitions as v1beta1, but have neither served nor accepted that version since Kubernetes 1.22.
 */
function convertCrdToV1(object: JsonObject): JsonObject {
  const { spec } = object;
  if (object['apiVersion'] !== BETA || object['kind'] !== 'CustomResourceDefinition' || !isObject(spec))
    return object;
  const {
    version,
    validation,
    subresources,
    additionalPrinterColumns,
    selectableFields,
    conversion,
    ...otherFields
  } = spec;
  // In v1beta1, settings that all versions share appear only once.
  const fieldsSharedByVersions = withoutUndefined({
    schema: validation,
    subresources,
    additionalPrinterColumns,
    selectableFields,
  });
  const versions = Array.isArray(spec['versions'])
    ? (spec['versions'] as readonly JsonObject[])
    : [{ name: version ?? 'v1', served: true, storage: true }];
  return {
    ...object,
    apiVersion: 'apiextensions.k8s.io/v1',
    spec: withoutUndefined({
      ...otherFields,
      versions: versions.map((each) => convertCrdVersionToV1({ ...each, ...fieldsSharedByVersions })),
      conversion: isObject(conversion) ? convertCrdConversionToV1(conversion) : conversion,
      preserveUnknownFields: otherFields['preserveUnknownFields'] === true ? true : undefined,
    }),
  };
}

function convertCrdVersionToV1(version: JsonObject): JsonObject {
  const columns = version['additionalPrinterColumns'];
  if (!Array.isArray(columns)) return version;
  return {
    ...version,
    additionalPrinterColumns: (columns as readonly JsonObject[]).map(({ JSONPath, ...column }) =>
      JSONPath === undefined ? column : { ...column, jsonPath: JSONPath },
    ),
  };
}

function convertCrdConversionToV1(conversion: JsonObject): JsonObject {
  const { webhookClientConfig, conversionReviewVersions, ...otherFields } = conversion;
  if (getAtPath(conversion, 'strategy') !== 'Webhook') return otherFields;
  return {
    ...otherFields,
    webhook: withoutUndefined({ clientConfig: webhookClientConfig, conversionReviewVersions }),
  };
}

function withoutUndefined(object: Readonly<Record<string, Json | undefined>>): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as JsonObject;
}
