import { compareWithReleased, flattenSchema } from '@etcd-kloset/testing';
import { openApiDocument } from './openapi.ts';
import { PROBLEMS } from './problems.ts';
import { FORMATS } from './refinements.ts';
import { ROUTES } from './route-table.ts';

type Schema = Parameters<typeof flattenSchema>[0];

interface Content {
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
}

interface Operation {
  readonly parameters?: readonly {
    readonly in: string;
    readonly name: string;
    readonly required?: boolean;
    readonly schema: Schema;
  }[];
  readonly requestBody?: Content;
  readonly responses: Readonly<Record<string, Content>>;
}

/** Request fields that were released as required and are optional today. Clients that send them keep working. */
const MADE_OPTIONAL = /^(schema (?:NewCluster|ClusterChange)\.auth\?\.passwordFile)\?(: string)$/;

/** The API's own formats only describe rules that these strings always had. */
const OWN_FORMAT = new RegExp(` \\((${Object.keys(FORMATS).join('|')})\\)$`);

/** External clients depend on these. */
it('the API has every route, parameter, field and problem that was released', () => {
  const document = openApiDocument('0.0.0');
  const paths = document.paths as Record<string, Record<string, Operation>>;
  const lines = ROUTES.flatMap(({ method, path, role }) => {
    const at = `${method.toUpperCase()} ${path}`;
    const { parameters = [], requestBody, responses } = paths[path]![method]!;
    const bodies = (what: string, { content = {} }: Content): string[] =>
      Object.entries(content).flatMap(([type, { schema }]) =>
        type === 'application/problem+json' || schema === undefined
          ? []
          : flattenSchema(schema, `${at} ${what}`),
      );
    return [
      `${at} for ${role}`,
      // The requester role was split off from the operator role, which still includes it.
      ...(role === 'requester' ? [`${at} for operator`] : []),
      ...parameters.flatMap(({ in: place, name, required, schema }) =>
        flattenSchema(schema, `${at} ${place} ${name}${required === true ? '' : '?'}`),
      ),
      ...bodies('takes', requestBody ?? {}),
      ...Object.entries(responses).flatMap(([status, response]) => [
        `${at} answers ${status}`,
        ...bodies(`answers ${status}`, response),
      ]),
    ];
  });
  const { schemas } = document.components as { readonly schemas: Record<string, Schema> };
  // The types of events were released as unnamed alternatives of CloudEvent.
  const eventNames = (schemas['CloudEvent'] as { oneOf: { $ref: string }[] }).oneOf.map(({ $ref }) =>
    $ref.split('/').at(-1),
  );
  const fields = Object.entries(schemas).flatMap(([name, schema]) =>
    flattenSchema(schema, `schema ${eventNames.includes(name) ? 'CloudEvent' : name}`),
  );
  fields.push(...fields.map((line) => line.replace(MADE_OPTIONAL, '$1$2')));
  const problems = Object.entries(PROBLEMS).map(([code, status]) => `problem ${code}: ${status}`);
  const all = [...lines, ...fields, ...problems].map((line) => line.replace(OWN_FORMAT, ''));
  expect(compareWithReleased('api', all)).toEqual({ gone: [], toBeAdded: [] });
});
