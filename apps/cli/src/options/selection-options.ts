import { listOption } from './option.ts';
import { parseLabel } from './value-parsers.ts';

/** Options that narrow a set of Kubernetes objects. */
export const selectionOptions = {
  kind: listOption('KIND', 'only objects of these kinds, such as deployments', undefined, {
    commas: true,
    narrows: true,
    commandLineOnly: true,
  }),
  label: listOption('KEY=VALUE', 'only objects that have these labels', parseLabel, {
    letter: 'l',
    commas: true,
    narrows: true,
    commandLineOnly: true,
  }),
} as const;
