import ts from 'typescript';

/** The JSON values that a TypeScript type can serialize to. A union sets several of the members. */
export interface JsonShape {
  /** Primitive types and literals, such as `number` or `"proven"`. */
  readonly scalars: Set<string>;
  fields?: Map<string, JsonField>;
  /** The name of a type whose fields the object has in addition to `fields`. */
  baseType?: string;
  /** The items of an array. */
  items?: JsonShape;
  /** The values of an object with arbitrary keys. */
  values?: JsonShape;
}

interface JsonField {
  readonly shape: JsonShape;
  isOptional: boolean;
}

/** A union of more string literals than this, such as all error codes of a library, is shown as `string`. */
const MAX_LITERALS = 20;

export function createEmptyShape(): JsonShape {
  return { scalars: new Set() };
}

/** Adds the JSON form of a type to a shape. @throws Error if the type checker could not resolve the type */
export function mergeTypeIntoShape(shape: JsonShape, type: ts.Type, checker: ts.TypeChecker): void {
  const scalarTypeText = describeScalar(type, checker);
  if (scalarTypeText !== undefined) {
    shape.scalars.add(scalarTypeText);
  } else if (type.isUnion()) {
    for (const member of type.types) mergeTypeIntoShape(shape, member, checker);
  } else if (checker.isArrayLikeType(type) && type.getNumberIndexType() !== undefined) {
    mergeTypeIntoShape((shape.items ??= createEmptyShape()), type.getNumberIndexType()!, checker);
  } else if (type.getStringIndexType() !== undefined) {
    mergeTypeIntoShape((shape.values ??= createEmptyShape()), type.getStringIndexType()!, checker);
  } else if (!(type.flags & (ts.TypeFlags.Undefined | ts.TypeFlags.Never))) {
    mergeObjectIntoShape(shape, type, checker);
  }
}

function describeScalar(type: ts.Type, checker: ts.TypeChecker): string | undefined {
  const { flags } = type;
  if (flags & ts.TypeFlags.Any) throw new Error('the type of a field is `any` or cannot be resolved');
  // `Json` and `JsonObject` are recursive, and stand for a user's own data.
  const name = (type.aliasSymbol ?? type.getSymbol())?.name;
  if (flags & ts.TypeFlags.Unknown || name === 'Json') return 'unknown';
  if (flags & ts.TypeFlags.NonPrimitive || name === 'JsonObject') return 'object';
  if (type.isStringLiteral() || type.isNumberLiteral()) return JSON.stringify(type.value);
  if (flags & ts.TypeFlags.StringLike || name === 'Date') return 'string';
  if (flags & (ts.TypeFlags.NumberLike | ts.TypeFlags.BigIntLike)) return 'number';
  if (flags & ts.TypeFlags.BooleanLike) return 'boolean';
  return flags & ts.TypeFlags.Null ? checker.typeToString(type) : undefined;
}

/** A field is optional unless every object that is merged into the shape has it. */
function mergeObjectIntoShape(shape: JsonShape, type: ts.Type, checker: ts.TypeChecker): void {
  const isFirstMergedObject = shape.fields === undefined;
  const fields = (shape.fields ??= new Map<string, JsonField>());
  const requiredFieldNames = new Set<string>();
  for (const property of checker.getPropertiesOfType(type)) {
    const propertyType = checker.getTypeOfSymbol(property);
    // JSON.stringify omits undefined values.
    const unionMemberTypes = propertyType.isUnion() ? propertyType.types : [propertyType];
    const undefinedCount = unionMemberTypes.filter(
      ({ flags }) => flags & (ts.TypeFlags.Undefined | ts.TypeFlags.Never),
    ).length;
    if (undefinedCount === unionMemberTypes.length) continue;
    const field = fields.get(property.name) ?? {
      shape: createEmptyShape(),
      isOptional: !isFirstMergedObject,
    };
    fields.set(property.name, field);
    if (undefinedCount === 0 && !(property.flags & ts.SymbolFlags.Optional))
      requiredFieldNames.add(property.name);
    mergeTypeIntoShape(field.shape, propertyType, checker);
  }
  for (const [name, field] of fields) field.isOptional ||= !requiredFieldNames.has(name);
}

/** Formats a shape as a TypeScript type. Everything is sorted, so that reordering the code does not change it. */
export function formatShape(shape: JsonShape): string {
  return formatUnionMembers(shape).join(' | ') || 'never';
}

function formatUnionMembers({
  scalars,
  fields,
  baseType,
  items: arrayItemShape,
  values: recordValueShape,
}: JsonShape): string[] {
  if (scalars.has('unknown')) return ['unknown'];
  const hasTooManyLiterals = scalars.size > MAX_LITERALS;
  const isNullOrRedundantLiteral = (scalar: string): boolean =>
    scalar === 'null' ||
    (scalar.startsWith('"') && scalars.has('string')) ||
    (/^\d/.test(scalar) && scalars.has('number'));
  const fieldDeclarations = [...(fields ?? [])]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(
      ([name, { shape, isOptional }]) =>
        `${JSON.stringify(name)}${isOptional ? '?' : ''}: ${formatShape(shape)}`,
    );
  const objectTypes = baseType === undefined ? [] : [baseType];
  if (fields !== undefined && (fields.size > 0 || (baseType === undefined && recordValueShape === undefined)))
    objectTypes.push(`{ ${fieldDeclarations.join('; ')} }`);
  return [
    ...new Set(
      [...scalars]
        .filter((scalar) => !isNullOrRedundantLiteral(scalar))
        .map((scalar) => (hasTooManyLiterals && scalar.startsWith('"') ? 'string' : scalar))
        .sort(),
    ),
    ...(objectTypes.length === 0 ? [] : [objectTypes.join(' & ')]),
    ...(arrayItemShape === undefined ? [] : [`(${formatShape(arrayItemShape)})[]`]),
    ...(recordValueShape === undefined ? [] : [`Record<string, ${formatShape(recordValueShape)}>`]),
    ...(scalars.has('null') ? ['null'] : []),
  ];
}
