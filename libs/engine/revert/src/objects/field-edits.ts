/* The three-way comparison of an object before an incident, after it, and now. */
import { isDeepStrictEqual } from 'node:util';
import { getAtPath, isObject, type Json, type JsonObject } from '@etcd-kloset/kubernetes';
import { getList, isConditionTaint, isKind, withFields, withoutFields } from './object-fields.ts';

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
 * @param after undefined for a default that a controller has created in place of a deleted object. Its additional fields
 *   are then not listed.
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
    if (parts === undefined) {
      const isConflict = !isDeepStrictEqual(liveValue, incidentValue);
      const merged = isConflict && after !== undefined ? mergeItems(path.at(-1), sides) : undefined;
      if (merged === undefined) edits.push({ path, oldValue, liveValue, isConflict });
      else if (!isDeepStrictEqual(merged, liveValue ?? []))
        edits.push({
          path,
          oldValue: merged.length === 0 ? undefined : merged,
          liveValue,
          isConflict: false,
        });
    }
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

/** The meaning of an item in these lists depends on its position. */
const SEQUENCES = new Set<PathPart | undefined>(['args', 'command']);

/**
 * Reverts a list whose items have no names, such as taints, and keeps the items that were added or removed later.
 *
 * @returns undefined if a later change may have edited the same item as the incident
 */
function mergeItems(field: PathPart | undefined, sides: readonly Value[]): Json[] | undefined {
  const lists = sides.map((side) => side ?? []);
  if (SEQUENCES.has(field) || !lists.every((list) => Array.isArray(list))) return undefined;
  const [old, incident, live] = lists as [Json[], Json[], Json[]];
  const subtract = (items: readonly Json[], others: readonly Json[]): Json[] =>
    items.filter((item) => !others.some((other) => isDeepStrictEqual(item, other)));
  const [added, removed] = [subtract(incident, old), subtract(old, incident)];
  const missing = subtract(removed, live);
  const kept = subtract(live, added);
  const isOnlyReordered = added.length + removed.length === 0;
  const isReverted = missing.length === 0 && kept.length === live.length;
  // An added item that is gone may have been edited, and would then stay beside the old one.
  const mayBeEdited = subtract(added, live).length > 0 && subtract(kept, [...old, ...incident]).length > 0;
  if (isOnlyReordered || (mayBeEdited && !isReverted)) return undefined;
  return missing.reduce<Json[]>((items, item) => items.toSpliced(old.indexOf(item), 0, item), kept);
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

export function getFieldValue(object: JsonObject | undefined, { path }: Pick<FieldEdit, 'path'>): Value {
  return path.reduce<Value>(getPart, object);
}

export function applyFieldEdits(live: JsonObject, edits: readonly FieldEdit[]): JsonObject {
  const edited = edits.reduce(
    (object, { path, oldValue }) => withValueAt(object, path, oldValue) as JsonObject,
    live,
  );
  if (!isKind(live, 'Node') || !edits.some((edit) => formatFieldPath(edit) === 'spec.taints')) return edited;
  // The comparison does not see these taints, so the edited list lacks them.
  const conditionTaints = getList(live, 'spec', 'taints').filter(isConditionTaint);
  return withFields(edited, 'spec', { taints: [...getList(edited, 'spec', 'taints'), ...conditionTaints] });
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
