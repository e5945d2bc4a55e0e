import { readFileSync } from 'node:fs';
import path from 'node:path';
import { compareWithReleased, flattenSchema } from '@etcd-kloset/testing';
import * as z from 'zod';
import * as jobs from './index.ts';
import * as internal from './internal.ts';

type Schema = Parameters<typeof flattenSchema>[0];

const read = (file: string): string => readFileSync(path.join(import.meta.dirname, file), 'utf8');

const releasedExports = read('../../../../test/released/jobs.txt')
  .split('\n')
  .filter((line) => line.startsWith('export '));

const entryPoints = ['index.ts', 'deprecated.ts']
  .map(read)
  .join('\n')
  .replaceAll(/\/\*[^]*?\*\//g, '');

describe('the published package', () => {
  it('still has every released event field', () => {
    const events = Object.entries(jobs.eventSchemas).flatMap(([type, schema]) =>
      flattenSchema(z.toJSONSchema(schema, { unrepresentable: 'any' }) as Schema, `event ${type}`),
    );
    expect(compareWithReleased('jobs', [...events, ...releasedExports])).toEqual({ gone: [], toBeAdded: [] });
  });

  // ADD_TO_RELEASED does not apply here. To publish an export, document it and edit test/released/jobs.txt.
  it('exports exactly the released values and types; anything else belongs in internal.ts', () => {
    const values = Object.entries(jobs).map(([name, value]) => `export ${name}: ${typeof value}`);
    const types = [...entryPoints.matchAll(/\btype (?:\w+ as )?(\w+)/g)].map(
      ([, name]) => `export ${name!}: type`,
    );
    expect([...values, ...types].sort()).toEqual(releasedExports.toSorted());
  });

  it('publishes only the released part of the Redis key table', () => {
    expect(Object.keys(jobs.keys)).toHaveLength(17);
    expect(jobs.keys.events).toBe(internal.keys.events);
    expect(internal.keys).toHaveProperty('writeProbe');
  });

  it('lists each export by name, so that no type is published unnoticed', () => {
    const otherStatements = entryPoints.replaceAll(/^export \{[^}]*\} from '[^']+';$/gm, '').trim();
    expect(otherStatements).toBe("export * from './deprecated.ts';");
  });
});
