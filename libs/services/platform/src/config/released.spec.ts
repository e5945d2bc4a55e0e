import { compareWithReleased } from '@etcd-kloset/testing';
import { configurationJsonSchema } from './json-schema.ts';
import { listKeyRows } from './publish.ts';
import { VARIABLE_ALIASES, listEnvironmentSettings } from './source/environment-overrides.ts';

/** Keys that were released as required and are optional today. Files that give them keep working. */
const MADE_OPTIONAL = ['webhooks[].url', 'webhooks[].secretFile'];

/** Released defaults that docs/upgrading.md announces as changed. The keys still exist. */
const CHANGED_DEFAULTS = {
  'stores.NAME.maintenance.pruneEvery = "1d"': 'stores.NAME.maintenance.pruneEvery = "1h"',
};

/** Existing configuration files and manifests use these. */
it('every released setting still exists, in the file and as a variable', () => {
  const schema = configurationJsonSchema();
  const keys = Object.entries(schema.properties ?? {}).flatMap(([section, each]) =>
    listKeyRows(each, section).map(
      ({ path, schema: { default: fallback }, isRequired }) =>
        `${path}${isRequired ? ' (required)' : ''}${fallback === undefined ? '' : ` = ${JSON.stringify(fallback)}`}`,
    ),
  );
  keys.push(...MADE_OPTIONAL.filter((key) => keys.includes(key)).map((key) => `${key} (required)`));
  keys.push(
    ...Object.entries(CHANGED_DEFAULTS).flatMap(([current, released]) =>
      keys.includes(current) ? [released] : [],
    ),
  );
  const variables = listEnvironmentSettings(schema).map(
    ({ path, variable }) => `${variable}: ${path.join('.')}`,
  );
  const others = Object.entries(VARIABLE_ALIASES).map(([variable, other]) => `${other}: as ${variable}`);
  expect(compareWithReleased('configuration', [...keys, ...variables, ...others])).toEqual({
    gone: [],
    toBeAdded: [],
  });
});
