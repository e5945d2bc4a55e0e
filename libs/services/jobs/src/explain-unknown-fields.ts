import { suggestFieldName } from '@etcd-kloset/errors';
import * as z from 'zod';

const MAX_NAMED_FIELDS = 5;
const MAX_NAME_LENGTH = 60;

/** A zod error map for requests. For an unknown field, it names the right one, or else all that exist. */
export const explainUnknownFields: z.core.$ZodErrorMap = (issue) => {
  if (issue.code !== 'unrecognized_keys' || !(issue.inst instanceof z.ZodObject)) return undefined;
  const knownNames = Object.keys(issue.inst.shape);
  const fields = issue.keys.slice(0, MAX_NAMED_FIELDS).map((key) => {
    const name = key.slice(0, MAX_NAME_LENGTH);
    return { name, suggestion: suggestFieldName(name, knownNames) };
  });
  const sentences = fields.map(({ name, suggestion }) => {
    const unit = suggestion?.endsWith('Seconds') === true ? ', a number of seconds' : '';
    return `${JSON.stringify(name)} is unknown${suggestion === undefined ? '' : ` (use ${suggestion}${unit})`}`;
  });
  if (knownNames.length > 0 && fields.some(({ suggestion }) => suggestion === undefined))
    sentences.push(`the known names are ${knownNames.join(', ')}`);
  return sentences.join('; ');
};
