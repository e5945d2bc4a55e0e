/* The API words its messages for programs, and the libraries for the command line. These functions word them for a page. */
import { ApiProblem } from '@etcd-kloset/client';
import { asSentence } from './format.ts';

interface ErrorText {
  readonly detail: string;
  readonly advice?: string | undefined;
}

/** The errors whose own advice is only a request to the API. */
const ADVICE_BY_CODE: Readonly<Record<string, string>> = {
  'cluster.unknown': 'It may have been retired. The page Clusters lists the active and the retired ones.',
  'http.too-many': 'Wait a minute, and try again.',
  'snapshot.frozen': 'An operator can retrieve it on the page of the snapshot.',
  'look.no-such-key': 'Open its version history, or choose another restore point.',
};

const API_TERMS = /\b(GET|POST|PUT|PATCH|DELETE) \/v1\/|If-Match|Retry-After|\b[a-z]\w+=true\b/;
const FLAG = /(^|[\s(])--[a-z]/;
const QUOTED_COMMAND = /`[^`]*`/g;

/** Removes the sentences that advise a request to the API. A quoted command stays as it is. */
export function withoutApiAdvice(advice: string): string {
  return withoutSentences(advice.replace(/ with POST \/v1\/\S+\/confirmations [^.]*/, ''), API_TERMS);
}

function withoutSentences(text: string, unwanted: RegExp): string {
  return text
    .split(/(?<=\.)\s+/)
    .filter((sentence) => !unwanted.test(sentence.replaceAll(QUOTED_COMMAND, '')))
    .join(' ');
}

export function describeError(error: unknown): ErrorText {
  if (error instanceof ApiProblem) return describeApiProblem(error);
  // Replace the message of a failed `fetch`, because each browser words it differently and none of the wordings helps the user.
  if (error instanceof TypeError && /fetch|network|load failed/i.test(error.message)) {
    return {
      detail: 'The API is not responding.',
      advice: 'Check your network connection and that the service is running.',
    };
  }
  return { detail: error instanceof Error ? error.message : String(error) };
}

function describeApiProblem({ code = '', status, message, advice = '', problem }: ApiProblem): ErrorText {
  if (status === 412 || code === 'cluster.conflict')
    return { detail: 'Another user has just changed this cluster.', advice: 'Try again.' };
  const [issue] = problem?.errors ?? [];
  if (issue !== undefined) {
    const name = issue.at.replace(/^(body|query|path)\./, '');
    // A capitalized message comes from the schema library, and is no predicate.
    const predicate = /^[a-z]/.test(issue.message) ? issue.message : 'is not valid';
    return { detail: asSentence(`The value of “${name}” ${predicate}`) };
  }
  const pageAdvice = withoutSentences(withoutApiAdvice(advice), FLAG).replaceAll(
    ': name it instead, without a time',
    '',
  );
  return { detail: asSentence(message), advice: ADVICE_BY_CODE[code] ?? pageAdvice };
}
