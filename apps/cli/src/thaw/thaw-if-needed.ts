import { readFile } from 'node:fs/promises';
import { decodeText } from '@etcd-kloset/errors';
import {
  estimateThaw,
  staysReadableDuringRestore,
  getDefaultPriceList,
  parsePriceList,
  type PriceList,
  requestThawForPlan,
  THAW_TIERS,
  type ThawPlan,
  waitUntilThawed,
} from '@etcd-kloset/restore';
import { assessColdStorage } from '@etcd-kloset/restore-plan';
import { type Storage, type ThawParameters } from '@etcd-kloset/storage';
import { type ExitCode, type Invocation } from '../commands/command.ts';
import { type thawOptions } from '../options/thaw-options.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { UsageError } from '../usage-error.ts';
import { PROGRAM } from '../version.ts';
import { type PlannedThaw, toThawDocument, formatThawPlan } from './thaw-text.ts';

/** Objects must first be retrieved from cold storage. */
const FROZEN_EXIT: ExitCode = 4;

const DEFAULT_DAYS = 7;

type ThawInvocation = Pick<
  Invocation<typeof thawOptions>,
  'options' | 'sourceOf' | 'report' | 'signal' | 'words'
>;

/** The chunks that a command needs, and how to describe its purpose in the output. */
export interface ThawRequest {
  readonly storage: Storage;
  /** Determines which of the chunks are currently in cold storage. */
  readonly planRetrieval: () => Promise<ThawPlan>;
  /** Fields that precede the plan in the `--json` output. */
  readonly document: object;
  /** The subject of the sentence "… needs N chunks". */
  readonly subject: string;
  /**
   * Retrieve the remaining chunks even if some are missing, because each is useful by itself. Default: false.
   */
  readonly allowsMissingChunks?: boolean;
}

/**
 * Retrieves chunks from cold storage as far as the `--thaw` options allow: plans the retrieval, requests it,
 * and waits.
 *
 * @returns undefined if all chunks are readable now. Otherwise the result has been printed, and this is the
 * exit code.
 */
export async function thawIfNeeded(
  request: ThawRequest,
  invocation: ThawInvocation,
): Promise<ExitCode | undefined> {
  const { options, report, signal } = invocation;
  requireValidThawOptions(invocation);
  const { storage } = request;
  const prices = await loadPrices(options.thawPrices, storage.url);
  const daysToKeepThawed = options.thawDays ?? DEFAULT_DAYS;
  const buildPlanResult = (plan: ThawPlan, extraFields: Partial<PlannedThaw> = {}): PlannedThaw => ({
    plan,
    ready: staysReadableDuringRestore(plan),
    estimates: THAW_TIERS.map((tier) => estimateThaw(plan, { tier, days: daysToKeepThawed }, prices)),
    requestedRetrieval: undefined,
    nextCommand: undefined,
    ...extraFields,
  });
  const printResult = (result: PlannedThaw): void => {
    // --json: with --thaw-plan, or if chunks are in cold storage
    report.answer(
      { ...request.document, thaw: toThawDocument(result) },
      () => `${request.subject} ${formatThawPlan(result)}`,
    );
  };

  const initialPlan = await request.planRetrieval();
  if (options.thawPlan === true) {
    printResult(
      buildPlanResult(
        initialPlan,
        staysReadableDuringRestore(initialPlan)
          ? {}
          : { nextCommand: buildRerunCommand(invocation, initialPlan) },
      ),
    );
    return 0;
  }
  if (staysReadableDuringRestore(initialPlan)) return undefined;
  if (options.thaw === undefined) {
    const { isBlocked, warnings } = assessColdStorage(initialPlan);
    if (!isBlocked) {
      for (const warning of warnings) report.warn(`${warning}; --thaw standard extends them`);
      return undefined;
    }
    printResult(buildPlanResult(initialPlan, { nextCommand: buildRerunCommand(invocation, initialPlan) }));
    return FROZEN_EXIT;
  }
  const thawParameters: ThawParameters = { tier: options.thaw, days: daysToKeepThawed };
  const retrievalPlan = request.allowsMissingChunks === true ? { ...initialPlan, absent: [] } : initialPlan;
  const thawResult = await requestThawForPlan(storage, retrievalPlan, thawParameters, { signal });
  if (thawResult.asked + thawResult.readable > 0) {
    const durationPhrase =
      storage.cold?.staysThawed === true
        ? 'permanently'
        : `for ${formatCountWithNoun(daysToKeepThawed, 'day')}`;
    report.note(
      `requested retrieval of ${formatCountWithNoun(thawResult.asked, 'chunk')}, ${options.thaw}, ${durationPhrase}`,
    );
  }
  const updatedPlan = await request.planRetrieval();
  if (staysReadableDuringRestore(updatedPlan)) return undefined;
  if (options.thawWait !== true) {
    printResult(
      buildPlanResult(updatedPlan, {
        requestedRetrieval: thawResult,
        nextCommand: buildRerunCommand(invocation, updatedPlan),
      }),
    );
    return FROZEN_EXIT;
  }
  report.note(
    `waiting for the retrieval of ${formatCountWithNoun(updatedPlan.thawing.objects + updatedPlan.frozen.objects, 'chunk')}; you can interrupt this command and run it again later`,
  );
  await waitUntilThawed(storage, updatedPlan, thawParameters, { signal, progress: report.progress });
  return undefined;
}

function requireValidThawOptions({ options, sourceOf }: ThawInvocation): void {
  if (options.thaw !== undefined) return;
  const strayOption = (['thawDays', 'thawWait'] as const).find((name) => sourceOf(name) === 'command line');
  if (strayOption !== undefined && options.thawPlan !== true) {
    throw new UsageError(
      `--${strayOption === 'thawDays' ? 'thaw-days' : 'thaw-wait'} needs --thaw.`,
      'Give --thaw TIER as well.',
    );
  }
}

async function loadPrices(file: string | undefined, url: string): Promise<PriceList | undefined> {
  return file === undefined
    ? getDefaultPriceList(url)
    : parsePriceList(decodeText(await readFile(file)), file);
}

/**
 * Returns the command to run next: the same command line without `--thaw-plan`, and with `--thaw` if chunks
 * must still be requested.
 */
function buildRerunCommand({ words, options }: ThawInvocation, { frozen }: ThawPlan): string {
  const keptWords = words.filter((word) => !/^--(no-)?(thaw-)?plan(=|$)/.test(word));
  const needsThawOption = frozen.objects > 0 && options.thaw === undefined;
  // Options must come before `--`.
  const endOfOptionsIndex = keptWords.includes('--') ? keptWords.indexOf('--') : keptWords.length;
  return formatShellCommand([
    PROGRAM,
    ...keptWords.toSpliced(endOfOptionsIndex, 0, ...(needsThawOption ? ['--thaw', 'standard'] : [])),
  ]);
}
