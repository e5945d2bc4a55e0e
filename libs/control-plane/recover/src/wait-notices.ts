import { formatNameList } from '@etcd-kloset/errors';

/**
 * How long a command may be silent before a notice is printed. Silence is checked once per second, so it never lasts
 * ten seconds, even on a busy machine.
 */
const MAX_SILENCE_MS = 8000;
const CHECK_MS = 1000;

interface Wait {
  readonly host: string;
  subject: string | undefined;
}

/** Prints what a command is waiting for whenever it has been silent for some seconds. Call {@link stop} at the end. */
export class WaitNotices {
  readonly #print: (sentence: string) => void;
  readonly #waits = new Set<Wait>();
  readonly #timer = setInterval(() => this.#printIfSilent(), CHECK_MS).unref();
  #silentMs = 0;
  #openPromptCount = 0;

  constructor(print: (sentence: string) => void) {
    this.#print = print;
  }

  /** Records that the command has printed something. */
  resetSilenceTimer(): void {
    this.#silentMs = 0;
  }

  /** Names the host in the notices while `work` runs. */
  async trackHostWork<Result>(host: string, work: Promise<Result>, subject?: string): Promise<Result> {
    const hostWaitEntry = { host, subject };
    this.#waits.add(hostWaitEntry);
    try {
      return await work;
    } finally {
      this.#waits.delete(hostWaitEntry);
    }
  }

  /** Says what the running work on a host is waiting for. */
  setWaitSubject(host: string, subject: string): void {
    for (const hostWaitEntry of this.#waits) if (hostWaitEntry.host === host) hostWaitEntry.subject = subject;
  }

  /** Prints nothing while the operator is being asked a question. */
  async muteDuringPrompt<Result>(prompt: Promise<Result>): Promise<Result> {
    this.#openPromptCount++;
    try {
      return await prompt;
    } finally {
      this.#openPromptCount--;
      this.resetSilenceTimer();
    }
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #printIfSilent(): void {
    this.#silentMs += CHECK_MS;
    if (this.#openPromptCount > 0 || this.#silentMs < MAX_SILENCE_MS) return;
    this.resetSilenceTimer();
    const waitDescriptions = Array.from(
      Map.groupBy(this.#waits, ({ subject }) => subject),
      ([subject, waits]) => {
        const hostNamesText = formatNameList([...new Set(waits.map(({ host }) => host))]);
        return subject === undefined ? hostNamesText : `${hostNamesText} (${subject})`;
      },
    );
    this.#print(
      waitDescriptions.length === 0 ? 'still working' : `still waiting for ${waitDescriptions.join('; ')}`,
    );
  }
}
