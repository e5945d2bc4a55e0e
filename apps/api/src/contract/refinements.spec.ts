import { Ajv2020 } from 'ajv/dist/2020.js';
import * as fc from 'fast-check';
import * as z from 'zod';
import { labelsSchema, nameSchema } from '@etcd-kloset/platform';
import { FORMAT_VALUES } from '../spec-support/format-values.ts';
import { optionalTimeSchema } from './common.ts';
import { addRefinementsToJsonSchema, type Format, FORMATS, REFINEMENTS } from './refinements.ts';
import { ROUTES } from './route-table.ts';

function compile(schema: z.ZodType): (value: unknown) => boolean {
  const document = z.toJSONSchema(schema, { io: 'input', override: addRefinementsToJsonSchema });
  return new Ajv2020({ strict: false }).compile(document);
}

describe('the OpenAPI document', () => {
  it('describes every refinement of a request', () => {
    // `meta` clones a schema, and the clone shares its definition.
    const described = new Set([...REFINEMENTS.keys()].map((schema) => schema._zod.def));
    const undescribed = new Set<string>();
    for (const { params, query, headers, body } of ROUTES) {
      for (const part of [params, query, headers, body?.schema].filter((each) => each !== undefined)) {
        z.toJSONSchema(part, {
          io: 'input',
          override({ zodSchema, path }) {
            const isRefined = zodSchema._zod.def.checks?.some((check) => check._zod.def.check === 'custom');
            if (isRefined === true && !described.has(zodSchema._zod.def)) undescribed.add(path.join('.'));
          },
        });
      }
    }
    // A label's value must not have an unpaired surrogate. JSON Schema's strings never have one.
    // The other two compare the items of a join job's request with each other, which JSON Schema cannot do.
    expect([...undescribed].sort()).toEqual([
      'properties.etcd',
      'properties.hostFiles.properties.files',
      'properties.labels.additionalProperties',
    ]);
  });

  it('accepts the same cluster names as the API', async () => {
    const isDocumented = compile(nameSchema);
    const unit = fc.oneof(
      fc.constantFrom(...' a\t\n\u0085\u00a0\u2003\ufeff\u200b'.split('')),
      fc.string({ unit: 'binary', maxLength: 1 }),
    );
    await fc.assert(
      fc.property(fc.string({ unit, maxLength: 4 }), (name) => {
        expect(isDocumented(name)).toBe(nameSchema.safeParse(name).success);
      }),
      { numRuns: 1000, examples: [['__proto__']] },
    );
  });

  it.each([50, 51])('agrees with the API about %i labels', (count) => {
    const labels = Object.fromEntries(Array.from({ length: count }, (_, index) => [`label${index}`, '']));
    expect(compile(labelsSchema)(labels)).toBe(labelsSchema.safeParse(labels).success);
  });
});

describe.each(Object.keys(FORMATS) as Format[])('a field in the format %s', (format) => {
  const [text] = [...REFINEMENTS].find(([, keywords]) => keywords.format === format)!;
  const schema = format === 'past-time' ? optionalTimeSchema() : text;

  it('accepts every documented form', async () => {
    await fc.assert(
      fc.property(FORMAT_VALUES[format].valid, (value) => {
        expect(z.safeParse(schema, value).error).toBeUndefined();
      }),
    );
  });

  it.each(FORMAT_VALUES[format].invalid)('rejects %p', (value) => {
    expect(z.safeParse(schema, value).success).toBe(false);
  });
});
