import { FIELDS } from './fields.data.ts';

/** The layout of a protobuf message. */
interface MessageType {
  /** The fields in JSON order. */
  readonly fields: readonly Field[];
  readonly byNumber: ReadonlyMap<number, Field>;
  /** Whether the message only wraps a nullable list or map. Its single field is then the value itself. */
  readonly isWrapper: boolean;
}

export interface Field {
  /** The index in `fields`. */
  readonly index: number;
  readonly name: string;
  /** A letter for a scalar type (see `fields/README.md`), or the name of a message type. */
  readonly typeName: string;
  readonly isList: boolean;
  readonly isMap: boolean;
  readonly isPointer: boolean;
  /** Whether the fields of this struct are inlined into its parent in JSON. */
  readonly isInline: boolean;
  /** Whether the field appears in JSON even when it is empty. */
  readonly isKeptWhenEmpty: boolean;
  readonly isLeftOutWhenZero: boolean;
  /** Whether the field exists only in older releases. */
  readonly isOnlyInOlderReleases: boolean;
}

let lines: ReadonlyMap<string, string> | undefined;
const types = new Map<string, MessageType>();

/** The table is indexed on first use, because most commands decode no objects. */
function findFieldTableEntry(name: string): string | undefined {
  lines ??= new Map(
    FIELDS.trim()
      .split('\n')
      .map((line) => {
        const nameEndIndex = line.indexOf(' ');
        return nameEndIndex < 0 ? [line, ''] : [line.slice(0, nameEndIndex), line.slice(nameEndIndex + 1)];
      }),
  );
  return lines.get(name);
}

/**
 * Returns the name of the message type for a kind. Every group also includes some kinds from `meta/v1`, such
 * as Status.
 */
export function findMessageTypeName(apiVersion: string, kind: string): string | undefined {
  const packages = findFieldTableEntry(`@${apiVersion}`)?.split(' ') ?? [];
  return [...packages, 'meta/v1']
    .map((each) => `${each}.${kind}`)
    .find((name) => findFieldTableEntry(name) !== undefined);
}

/** Lists the API versions of a group that have the kind, such as `policy/v1`. */
export function listApiVersionsOfKind(group: string, kind: string): readonly string[] {
  findFieldTableEntry('');
  return Array.from(lines!, ([name]) => name)
    .filter((name) => name.startsWith(`@${group}/`))
    .map((name) => name.slice(1))
    .filter((apiVersion) => findMessageTypeName(apiVersion, kind)?.startsWith('meta/') === false);
}

export function getMessageType(name: string): MessageType {
  const cachedType = types.get(name);
  if (cachedType !== undefined) return cachedType;
  const fieldDefinitionsText = findFieldTableEntry(name)!;
  const packageName = name.slice(0, name.lastIndexOf('.'));
  const fieldsByNumber = new Map<number, Field>();
  const fields =
    fieldDefinitionsText === ''
      ? []
      : fieldDefinitionsText
          .split(' ')
          .map((text, at) => parseAndRegisterField(text, at, packageName, fieldsByNumber));
  const type = {
    fields,
    byNumber: fieldsByNumber,
    isWrapper: fields.length === 1 && fields[0]!.name === '' && isCollection(fields[0]!),
  };
  types.set(name, type);
  return type;
}

export function isCollection({ isList, isMap }: Field): boolean {
  return isList || isMap;
}

const FIELD = /^(\d+)(\w*)([*%?^!~-]*)(?::(.*))?$/;

function parseAndRegisterField(
  text: string,
  index: number,
  packageName: string,
  byNumber: Map<number, Field>,
): Field {
  const [, number, name, modifiers, typeName = 's'] = FIELD.exec(text) as unknown as [
    string,
    string,
    string,
    string,
    string?,
  ];
  const field = {
    index,
    name,
    typeName: typeName.startsWith('.') ? packageName + typeName : typeName,
    isList: modifiers.includes('*'),
    isMap: modifiers.includes('%'),
    isPointer: modifiers.includes('?'),
    isInline: modifiers.includes('^'),
    isKeptWhenEmpty: modifiers.includes('!'),
    isLeftOutWhenZero: modifiers.includes('~'),
    isOnlyInOlderReleases: modifiers.includes('-'),
  };
  byNumber.set(Number(number), field);
  return field;
}
