import { readFile } from 'node:fs/promises';
import { applyFault, FAULTS } from '../simulation/faults/faults.ts';

it.each(FAULTS)('the deliberate fault "$name" still matches the source', async (fault) => {
  const source = await readFile(new URL(`../../${fault.file}`, import.meta.url), 'utf8');
  expect(applyFault(fault, source)).not.toBe(source);
});
