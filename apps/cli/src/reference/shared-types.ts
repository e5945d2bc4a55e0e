import { formatShape, type JsonShape } from './json-shape.ts';

/** The name of each type that several outputs contain, with the fields that identify an object of that type. */
const IDENTIFYING_FIELDS: Readonly<Record<string, readonly string[]>> = {
  Snapshot: ['hashKV', 'statusHash'],
  RestoreResult: ['restoredRevision', 'sha256'],
  RecoveryStep: ['command', 'on', 'where'],
  CheckOutcome: ['detail', 'remedy', 'status'],
  RepairStep: ['do', 'lost'],
  PrunedCluster: ['freed', 'kept'],
  LockSettings: ['byDefault', 'enforced'],
  LockSummary: ['locked', 'soonest'],
  Thaw: ['thawed', 'tiers'],
};

/**
 * Moves the fields that all objects of a type have in common into a named type, so that the reference prints them
 * once. It modifies `documents`, and returns the named types.
 *
 * @throws Error if fewer than two objects have the identifying fields of a type
 */
export function extractSharedTypes(
  documents: readonly JsonShape[],
  identifyingFields = IDENTIFYING_FIELDS,
): Map<string, JsonShape> {
  const shapes = documents.flatMap(listNestedShapes);
  const sharedTypes = new Map<string, JsonShape>();
  for (const [typeName, fieldNames] of Object.entries(identifyingFields)) {
    const objects = shapes.filter(
      ({ baseType, fields }) => baseType === undefined && fieldNames.every((name) => fields?.has(name)),
    );
    if (objects.length < 2)
      throw new Error(`fewer than two --json outputs contain ${typeName}; update IDENTIFYING_FIELDS`);
    const commonFields = [...objects[0]!.fields!].filter(([name, { isOptional, shape }]) =>
      objects.every(({ fields }) => {
        const otherField = fields!.get(name);
        return otherField?.isOptional === isOptional && formatShape(otherField.shape) === formatShape(shape);
      }),
    );
    for (const object of objects) {
      object.baseType = typeName;
      for (const [name] of commonFields) object.fields!.delete(name);
    }
    sharedTypes.set(typeName, { scalars: new Set(), fields: new Map(commonFields) });
  }
  return sharedTypes;
}

export function listNestedShapes(shape: JsonShape | undefined): JsonShape[] {
  if (shape === undefined) return [];
  const fieldShapes = Array.from(shape.fields?.values() ?? [], (field) => field.shape);
  return [shape, ...[...fieldShapes, shape.items, shape.values].flatMap(listNestedShapes)];
}
