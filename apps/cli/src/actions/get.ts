import {
  decodeObject,
  type Json,
  type JsonObject,
  type KnownTypes,
  listUnknownFieldsMissingFrom,
  toManifest,
  toJson,
  toYaml,
  readObjectType,
} from '@etcd-kloset/kubernetes';
import {
  toTextOrBase64Field,
  listChunksForEntries,
  listEntriesToThawForNameLookup,
  toKeyDocument,
  type KeyEntry,
  formatKey,
  type KeyVersion,
  findEntriesByName,
  findVersionsByName,
  readApiServicesAndCrds,
  expandKindAndNames,
} from '@etcd-kloset/inspect';
import { type Action, type Invocation } from '../commands/command.ts';
import { PARTIAL_SUCCESS } from '../commands/exit-codes.ts';
import { type getOptions } from '../commands/get.ts';
import { decryptValue, loadValueDecryptor, readValues } from '../store/decrypt-kubernetes-values.ts';
import { withSnapshotView } from '../store/with-snapshot-view.ts';

type GetInvocation = Invocation<typeof getOptions>;

interface FoundValue {
  readonly entry: KeyEntry;
  readonly value: Uint8Array;
  /** The decoded Kubernetes object. Undefined for other values, and if the raw value was requested. */
  readonly object: JsonObject | undefined;
  /** Whether fields are missing, or the value is shown raw although its object or manifest was requested. */
  readonly isIncomplete: boolean;
}

export const get: Action<typeof getOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const [reference, ...keys] = invocation.arguments as [string, ...string[]];
  const isTerminal = report.isTerminal && !report.json;
  const format = options.format ?? (options.manifest === true || isTerminal ? 'yaml' : undefined);
  return withSnapshotView(invocation, reference, async (view, readWithThaw, snapshot) => {
    const lookUpEntries = options.allVersions === true ? findVersionsByName : findEntriesByName;
    const entriesPerName = await readWithThaw(
      async () => listChunksForEntries(await listEntriesToThawForNameLookup(view, options.namespace)),
      async () => {
        const keysOrObjectNames = await expandKindAndNames(view, keys);
        return Promise.all(keysOrObjectNames.map((key) => lookUpEntries(view, key, options.namespace)));
      },
    );
    const entries = entriesPerName.flat();
    const values = await readWithThaw(
      () => listChunksForEntries(entries),
      () => readValues(view, entries),
    );
    const apiServicesAndCrds =
      options.manifest === true ? await readApiServicesAndCrds(view, entries) : undefined;
    const isDecodingRequested = options.format !== undefined || options.manifest === true;
    const decryptor =
      format === undefined ? undefined : await loadValueDecryptor(snapshot, options.encryptionConfig, signal);
    const foundValues = entries.map((entry, at): FoundValue => {
      const value = values[at]!;
      const kubernetesType = readObjectType(value);
      const isPlainValue = kubernetesType === undefined && !isDeleted(entry);
      const undecodedValue = {
        entry,
        value,
        object: undefined,
        isIncomplete: isPlainValue && options.manifest === true,
      };
      if (isPlainValue && isDecodingRequested)
        report.warn(`${formatKey(entry.latin1Key)} is not a Kubernetes object, so its raw value is shown`);
      if (decryptor === undefined || kubernetesType === undefined) return undecodedValue;
      // Unless a format was requested, an encrypted value is shown raw instead of causing an error.
      if (!isDecodingRequested && kubernetesType === 'encrypted') return undecodedValue;
      const decoded = decodeForDisplay(
        entry,
        decryptValue(decryptor, entry, value),
        apiServicesAndCrds,
        invocation,
      );
      if (decoded === undefined) return { ...undecodedValue, isIncomplete: isDecodingRequested };
      const { object, unknownFields } = decoded;
      if (unknownFields.length > 0)
        report.warn(
          `${formatKey(entry.latin1Key)} has unknown fields, which are not shown: ${unknownFields.join(', ')}`,
        );
      return { entry, value, object, isIncomplete: unknownFields.length > 0 };
    });
    if (report.json) report.answer(foundValues.map(toValueDocument), () => '');
    else await printValues(foundValues, format, invocation);
    const hasObjectNameArgument = keys.some((key) => !key.startsWith('/'));
    const isBinaryObject = ({ value }: FoundValue): boolean =>
      typeof readObjectType(value) === 'object' && value.includes(0);
    if (format === undefined && !report.json && hasObjectNameArgument && foundValues.some(isBinaryObject))
      report.note(
        'Kubernetes objects were printed in their binary storage format; --format yaml makes them readable',
      );
    return foundValues.some(({ isIncomplete }) => isIncomplete) ? PARTIAL_SUCCESS : 0;
  });
};

function decodeForDisplay(
  { latin1Key }: KeyEntry,
  value: Uint8Array,
  apiServicesAndCrds: KnownTypes | undefined,
  { options, report }: GetInvocation,
): { readonly object: JsonObject; readonly unknownFields: readonly string[] } | undefined {
  const decodedObject = decodeObject(value);
  const name = formatKey(latin1Key);
  if (decodedObject === undefined) {
    const kubernetesType = readObjectType(value);
    const typeText =
      typeof kubernetesType === 'object'
        ? `${kubernetesType.apiVersion} ${kubernetesType.kind}`
        : 'not a Kubernetes object';
    report.warn(`${name} cannot be decoded (${typeText}), so its raw value is shown`);
    return undefined;
  }
  if (options.manifest !== true) return decodedObject;
  const {
    manifest,
    removed: removedFields,
    remarks,
  } = toManifest(decodedObject.object, { types: apiServicesAndCrds, recreate: options.recreate });
  if (removedFields.length > 0) report.note(`${name}: removed ${removedFields.join(', ')}`);
  remarks.forEach((remark) => report.warn(`${name}: ${remark}`));
  return { object: manifest, unknownFields: listUnknownFieldsMissingFrom(manifest, decodedObject) };
}

async function printValues(
  foundValues: readonly FoundValue[],
  format: 'yaml' | 'json' | undefined,
  { options, report }: GetInvocation,
) {
  for (const [index, { entry, value, object }] of foundValues.entries()) {
    if (options.allVersions === true) {
      const versionText = isDeleted(entry) ? 'deleted' : `version ${entry.version}`;
      report.note(`revision ${entry.modRevision}, ${versionText}:`);
    }
    if (isDeleted(entry)) continue;
    if (object === undefined) {
      await report.printUserData(value);
      // A single value is printed exactly, without a newline.
      if (foundValues.length > 1) await report.printUserData(Buffer.from('\n'));
    } else if (format === 'json') await report.printUserData(Buffer.from(`${toJson(object, 2)}\n`));
    else await report.printUserData(Buffer.from(`${index === 0 ? '' : '---\n'}${toYaml(object)}`));
  }
}

function toValueDocument({ entry, value, object }: FoundValue): ReturnType<typeof toKeyDocument> & {
  object?: unknown;
  value?: string;
  valueBase64?: string;
} {
  if (isDeleted(entry)) return toKeyDocument(entry);
  if (object !== undefined) return { ...toKeyDocument(entry), object: preserveBigInts(object) };
  return { ...toKeyDocument(entry), ...toTextOrBase64Field('value', value) };
}

function isDeleted(entry: KeyEntry | KeyVersion): boolean {
  return 'isDeleted' in entry && entry.isDeleted;
}

const { rawJSON } = JSON as typeof JSON & { readonly rawJSON: (text: string) => object };

/** Wraps bigints so that `JSON.stringify` prints them as exact numbers. */
function preserveBigInts(json: Json): unknown {
  if (typeof json === 'bigint') return rawJSON(String(json));
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return (json as readonly Json[]).map(preserveBigInts);
  return Object.fromEntries(Object.entries(json).map(([name, value]) => [name, preserveBigInts(value)]));
}
