import { formatShape, type JsonShape } from './json-shape.ts';
import { extractSharedTypes } from './shared-types.ts';

/** A field name that ends in `?` makes the field optional. */
function createObjectShape(fieldTypes: Record<string, string>): JsonShape {
  const fields = Object.entries(fieldTypes).map(
    ([name, type]) =>
      [
        name.replace('?', ''),
        { shape: { scalars: new Set([type]) }, isOptional: name.endsWith('?') },
      ] as const,
  );
  return { scalars: new Set(), fields: new Map(fields) };
}

describe('extractSharedTypes', () => {
  it('shares only the fields that are declared identically in every object of the type', () => {
    const documents = [
      createObjectShape({ id: 'string', size: 'number', time: 'string', pinned: 'boolean' }),
      createObjectShape({ id: 'string', size: 'string', 'time?': 'string' }),
      createObjectShape({ size: 'number' }),
    ];
    const sharedTypes = extractSharedTypes(documents, { Item: ['id'] });
    expect(formatShape(sharedTypes.get('Item')!)).toBe('{ "id": string }');
    expect(documents.map(formatShape)).toEqual([
      'Item & { "pinned": boolean; "size": number; "time": string }',
      'Item & { "size": string; "time"?: string }',
      '{ "size": number }',
    ]);
  });

  it('replaces an object without further fields by the name of its type, also in an array or a union', () => {
    const documents: JsonShape[] = [
      { scalars: new Set(), items: createObjectShape({ id: 'string' }) },
      { ...createObjectShape({ id: 'string' }), scalars: new Set(['null']) },
    ];
    extractSharedTypes(documents, { Item: ['id'] });
    expect(documents.map(formatShape)).toEqual(['(Item)[]', 'Item | null']);
  });

  it('refuses a type that only one output contains', () => {
    expect(() => extractSharedTypes([createObjectShape({ id: 'string' })], { Item: ['id'] })).toThrow(
      'fewer than two --json outputs contain Item',
    );
  });
});
