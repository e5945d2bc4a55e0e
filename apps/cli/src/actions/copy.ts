import { type Action } from '../commands/command.ts';
import { type copyOptions } from '../commands/copy.ts';
import { formatCopyResult, isCopyComplete, toOutcomeDocument } from '../copy/copy-outcome.ts';
import { copyStores } from '../copy/copy-stores.ts';

/** The command verifies this much of each cluster's newest snapshot in the destination, even if it has nothing to copy. */
const MIN_READ_BACK_BYTES = 8 * 1024 * 1024;

export const copy: Action<typeof copyOptions> = async (invocation) => {
  const { options, report } = invocation;
  const { outcome, skipped, losses, from, to } = await copyStores(invocation, {
    minReadBackBytes: MIN_READ_BACK_BYTES,
    searchesChangeLog: true,
  });
  if (typeof outcome === 'number') return outcome;
  const document = toOutcomeDocument(outcome, { from, to, dryRun: options.dryRun === true });
  report.answer({ ...document, skipped, losses }, () => formatCopyResult(outcome, to));
  if (!isCopyComplete(outcome)) return 1;
  return skipped.length + losses.length === 0 ? 0 : 5;
};
