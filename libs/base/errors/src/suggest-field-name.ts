import { suggestClosestName } from './suggest-closest-name.ts';

/** The configuration file and the API name these fields differently. Their other durations differ only by `Seconds`. */
const OTHER_NAMES = new Map([
  ['rpo', 'objectiveSeconds'],
  ['objectiveSeconds', 'rpo'],
]);

/** Returns the known field that an unknown one probably means, also if it was copied between the configuration file and the API. */
export function suggestFieldName(givenName: string, knownNames: readonly string[]): string | undefined {
  const otherNames = [OTHER_NAMES.get(givenName), givenName.replace(/Seconds$/, '')];
  return (
    otherNames.find((name) => name !== undefined && knownNames.includes(name)) ??
    suggestClosestName(givenName, knownNames)
  );
}
