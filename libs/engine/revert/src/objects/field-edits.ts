/* The three-way comparison of an object before an incident, after it, and now. */
import { isDeepStrictEqual } from 'node:util';
import { getAtPath, isObject, type Json, type JsonObject } from '@etcd-kloset/kubernetes';
import { withoutFields } from './object-fields.ts';

/** A field, or the item with this name in a list, such as a container. `index` is where a missing item is inserted. */
type PathPart = string | { readonly name: string; readonly index: number };

/** Sets a field to its old value. A value is undefined if the field is absent. */
export interface FieldEdit {
  readonly path: readonly PathPart[];
  readonly oldValue: Json | undefined;
  readonly liveValue: Json | undefined;
  /** The field was changed again after the incident. */
  readonly isConflict: boolean;
}

type Value = Json | undefined;

/** Kubernetes omits these maps when they are empty. The parts of any other absent object make no sense without the rest. */
const MAPS = new Set<PathPart | undefined>(['labels', 'annotations', 'data', 'binaryData', 'nodeSelector']);

/**
 * Lists the fields that the incident changed and that do not have their old value now.
 *
 * @param after undefined for an object that was deleted and created again. Its additional fields are then not listed.
 */
export function listFieldEdits(
  before: JsonObject,
  after: JsonObject | undefined,
  live: JsonObject,
): FieldEdit[] {
  const edits: FieldEdit[] = [];
  const compare = (
    path: readonly PathPart[],
    oldValue: Value,
    incidentValue: Value,
    liveValue: Value,
  ): void => {
    if (isDeepStrictEqual(oldValue, incidentValue) || isDeepStrictEqual(oldValue, liveValue)) return;
    const sides = after === undefined ? [oldValue, liveValue] : [oldValue, incidentValue, liveValue];
    const parts = listParts(path.at(-1), sides);
    if (parts === undefined)
      edits.push({ path, oldValue, liveValue, isConflict: !isDeepStrictEqual(liveValue, incidentValue) });
    for (const part of parts ?? [])
      compare(
        [...path, part],
        getPart(oldValue, part),
        getPart(incidentValue, part),
        getPart(liveValue, part),
      );
  };
  compare([], before, after, live);
  return edits;
}

/** Returns the parts that can be compared one by one, or undefined if the values count as a whole. The old value is first. */
function listParts(field: PathPart | undefined, sides: readonly Value[]): PathPart[] | undefined {
  const present = sides.filter((side) => side !== undefined);
  if (present.every(isObject)) {
    const isWhole = present.length < sides.length && !MAPS.has(field);
    return isWhole ? undefined : [...new Set(present.flatMap((side) => Object.keys(side)))];
  }
  const nameLists = present.map(listItemNames);
  if (!nameLists.every((names) => names !== undefined)) return undefined;
  const names = [...new Set(nameLists.flat())];
  // The order of init containers and environment variables matters.
  const isReordered = nameLists.some((list) => {
    const shared = list.filter((name) => nameLists[0]!.includes(name));
    return !isDeepStrictEqual(
      shared,
      nameLists[0]!.filter((name) => list.includes(name)),
    );
  });
  return isReordered ? undefined : names.map((name, index) => ({ name, index }));
}

/** Returns the names of a list's items, if each has its own. */
function listItemNames(value: Json): string[] | undefined {
  if (!Array.isArray(value)) return undefined;
  const names = (value as readonly Json[]).map((item) => getAtPath(item, 'name'));
  return names.every((name) => typeof name === 'string') && new Set(names).size === names.length
    ? names
    : undefined;
}

function getPart(value: Value, part: PathPart): Value {
  if (typeof part === 'string') return getAtPath(value, part);
  return Array.isArray(value)
    ? (value as readonly Json[]).find((item) => getAtPath(item, 'name') === part.name)
    : undefined;
}

export function applyFieldEdits(live: JsonObject, edits: readonly FieldEdit[]): JsonObject {
  return edits.reduce(
    (object, { path, oldValue }) => withValueAt(object, path, oldValue) as JsonObject,
    live,
  );
}

/** A list or one of the maps is removed with its last part. */
function withValueAt(parent: Value, [part, ...rest]: readonly PathPart[], value: Value): Value {
  if (part === undefined) return value;
  const child = withValueAt(getPart(parent, part), rest, value);
  if (typeof part === 'string') {
    const isRemoved =
      child === undefined || (rest.length > 0 && MAPS.has(part) && isDeepStrictEqual(child, {}));
    const fields = (parent ?? {}) as JsonObject;
    return isRemoved ? withoutFields(fields, part) : { ...fields, [part]: child };
  }
  const items = (parent ?? []) as readonly Json[];
  const index = items.findIndex((item) => getAtPath(item, 'name') === part.name);
  const edited = items.toSpliced(
    index < 0 ? part.index : index,
    Number(index >= 0),
    ...(child === undefined ? [] : [child]),
  );
  return edited.length === 0 ? undefined : edited;
}

/** Such as `spec.template.spec.containers[web].image`. */
export function formatFieldPath({ path }: Pick<FieldEdit, 'path'>): string {
  return path
    .map((part, at) => (typeof part === 'string' ? `${at === 0 ? '' : '.'}${part}` : `[${part.name}]`))
    .join('');
}
