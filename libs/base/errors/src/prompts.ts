/* Prompts that ask again after a typo. The end of input counts as an empty answer, so an empty answer is never repeated. */
import { isKlosetError } from './kloset-error.ts';
import { UsageError } from './usage-error.ts';

type Ask = (question: string) => Promise<string>;

/**
 * Repeats a question until `accept` takes the trimmed answer. The message of a KlosetError from `accept` precedes the
 * repeated question.
 *
 * @returns undefined for an empty answer, or without a terminal
 */
export async function askUntilAccepted<Result>(
  ask: Ask | undefined,
  question: string,
  accept: (answer: string) => Result | Promise<Result>,
): Promise<Result | undefined> {
  for (let complaint = ''; ;) {
    const answer = (await ask?.(complaint + question))?.trim();
    if (!answer) return undefined;
    try {
      return await accept(answer);
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      complaint = `${error.message}\n${error.advice === undefined ? '' : `${error.advice}\n`}`;
    }
  }
}

/** @returns undefined for an empty answer */
export function askForChoice<const Choice extends string>(
  ask: Ask,
  question: string,
  choices: readonly Choice[],
): Promise<Choice | undefined> {
  return askUntilAccepted(ask, question, (answer) => {
    const choice = choices.find((each) => each === answer.toLowerCase());
    if (choice === undefined) throw new UsageError(`Type ${choices.join(' or ')}, or cancel with Ctrl-C.`);
    return choice;
  });
}

/** Only the whole word "yes" consents. */
export async function askForConsent(ask: Ask | undefined, question: string): Promise<boolean> {
  const hasConsented = await askUntilAccepted(ask, question, (answer) => {
    if (!/^(yes|no?)$/i.test(answer)) throw new UsageError('Type yes or no.');
    return answer.toLowerCase() === 'yes';
  });
  return hasConsented === true;
}
