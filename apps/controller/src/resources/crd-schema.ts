/* The building blocks of the CustomResourceDefinitions. */
import { GROUP, VERSION } from './api-group.ts';
import { type Schema } from './target-schema.ts';

export const stringSchema = (description?: string): Schema => ({
  type: 'string',
  ...(description === undefined ? {} : { description }),
});
export const dateTimeSchema = (description?: string): Schema => ({
  ...stringSchema(description),
  format: 'date-time',
});
export const integerSchema = (description?: string): Schema => ({
  ...stringSchema(description),
  type: 'integer',
  format: 'int64',
});
export const objectSchema = (properties: Record<string, Schema>, extraKeywords: object = {}): Schema => ({
  type: 'object',
  properties,
  ...extraKeywords,
});

export const CONDITIONS: Schema = {
  type: 'array',
  'x-kubernetes-list-type': 'map',
  'x-kubernetes-list-map-keys': ['type'],
  items: objectSchema(
    {
      type: stringSchema(),
      status: { ...stringSchema(), enum: ['True', 'False', 'Unknown'] },
      reason: stringSchema(),
      message: stringSchema(),
      lastTransitionTime: dateTimeSchema(),
      observedGeneration: integerSchema(),
    },
    { required: ['type', 'status', 'reason', 'message', 'lastTransitionTime'] },
  ),
};

/** The default of -1 tells kstatus that a resource is in progress until the controller has reconciled it. */
export const OBSERVED_GENERATION: Schema = {
  ...integerSchema('The generation of the spec that this status describes.'),
  default: -1,
};

export function buildCrd(
  kind: string,
  plural: string,
  spec: Schema,
  status: Schema,
  columns: object[],
): object {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${GROUP}` },
    spec: {
      group: GROUP,
      scope: 'Namespaced',
      names: { kind, listKind: `${kind}List`, plural, singular: kind.toLowerCase() },
      versions: [
        {
          name: VERSION,
          served: true,
          storage: true,
          subresources: { status: {} },
          additionalPrinterColumns: columns,
          schema: {
            openAPIV3Schema: objectSchema(
              { spec, status: { ...status, default: {} } },
              { required: ['spec'] },
            ),
          },
        },
      ],
    },
  };
}

export function buildPrinterColumn(
  name: string,
  type: string,
  jsonPath: string,
  description?: string,
): object {
  return { name, type, jsonPath, ...(description === undefined ? {} : { description }) };
}
