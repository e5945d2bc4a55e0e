import { askForConsent } from '@etcd-kloset/errors';
import { CliError } from '../cli-error.ts';
import { type Report } from './report.ts';

/**
 * The parts of an invocation that are needed to ask for confirmation. `ask` is undefined without a terminal.
 */
interface ConfirmationContext {
  readonly options: { readonly yes: boolean | undefined };
  readonly report: Pick<Report, 'explain'>;
  readonly ask: ((question: string) => Promise<string>) | undefined;
}

/** Shows `text`, and requires the answer "yes" or the option `--yes`. @throws CliError with the given code */
export async function requireUserConfirmation(
  { options, report, ask }: ConfirmationContext,
  text: string,
  code:
    | 'confirm.not-agreed'
    | 'policy.not-agreed'
    | 'recover.not-agreed'
    | 'revert.not-agreed'
    | 'setup.not-agreed'
    | 'write-back.not-agreed',
): Promise<void> {
  report.explain(text);
  if (options.yes === true) return;
  if (await askForConsent(ask, 'Do this? Type yes: ')) return;
  throw new CliError(code, 'the plan was not confirmed, so it was not carried out', {
    advice: ask === undefined ? 'To confirm it, run the command again with --yes.' : undefined,
  });
}
