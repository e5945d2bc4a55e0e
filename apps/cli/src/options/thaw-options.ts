import { choiceOption, flagOption, valueOption, withHelpGroup } from './option.ts';
import { parseWholeNumber } from './value-parsers.ts';

/** For commands that read chunks, which may be in cold storage. */
export const thawOptions = withHelpGroup('Cold storage', {
  thawPlan: flagOption('only show what must be retrieved from cold storage, with time and cost'),
  thaw: choiceOption('TIER', 'retrieve the needed chunks with this tier: expedited, standard or bulk', [
    'expedited',
    'standard',
    'bulk',
  ]),
  thawDays: valueOption(
    'N',
    'with --thaw: how many days the retrieved copies stay readable (default: 7)',
    parseDays,
  ),
  thawWait: flagOption('with --thaw: wait for the retrieval and then continue (default: exit with 4)'),
  thawPrices: valueOption(
    'FILE',
    'a JSON file with retrieval prices (default: AWS list prices, for stores on AWS)',
    undefined,
    {
      completes: 'file',
    },
  ),
});

function parseDays(text: string): number {
  const days = parseWholeNumber(text);
  if (days < 1 || days > 365) throw new Error('is not a number of days from 1 to 365');
  return days;
}
