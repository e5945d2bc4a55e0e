import { type Action } from '../commands/command.ts';
import { type copyOptions } from '../commands/copy.ts';
import { formatCopyResult, isCopyComplete, toOutcomeDocument } from '../copy/copy-outcome.ts';
import { copyStores } from '../copy/copy-stores.ts';

export const copy: Action<typeof copyOptions> = async (invocation) => {
  const { options, report } = invocation;
  const { outcome, from, to } = await copyStores(invocation);
  if (typeof outcome === 'number') return outcome;
  report.answer(toOutcomeDocument(outcome, { from, to, dryRun: options.dryRun === true }), () =>
    formatCopyResult(outcome, to),
  );
  return isCopyComplete(outcome) ? 0 : 1;
};
