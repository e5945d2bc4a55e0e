import { type Options, toFlagName } from './option.ts';

/** Returns the options from the command line as they were typed, except those in `excludedOptions`. */
export function copyCommandLineOptionsExcept<Definitions extends Options>(
  definitions: Definitions,
  words: readonly string[],
  excludedOptions: readonly (keyof Definitions)[],
): string[] {
  const keptWords: string[] = [];
  const options = Object.entries(definitions);
  for (let index = 0; index < words.length && words[index] !== '--'; index++) {
    const word = words[index]!;
    const [flag = ''] = word.split('=', 1);
    const matchingOption = options.find(([name, { letter }]) =>
      [`-${letter ?? ''}`, toFlagName(name), `--no-${toFlagName(name).slice(2)}`].includes(flag),
    );
    if (matchingOption === undefined) continue;
    const [name, { kind }] = matchingOption;
    const isValueInNextArgument = kind !== 'flag' && !word.includes('=');
    if (!excludedOptions.includes(name))
      keptWords.push(word, ...(isValueInNextArgument ? words.slice(index + 1, index + 2) : []));
    if (isValueInNextArgument) index++;
  }
  return keptWords;
}
