import { isKlosetError, KlosetError } from '@etcd-kloset/errors';

/** Collects the reasons against a plan, so that the operator learns all of them from one run. */
export class Objections {
  readonly #errors: KlosetError[] = [];

  get isEmpty(): boolean {
    return this.#errors.length === 0;
  }

  add(error: KlosetError): void {
    this.#errors.push(error);
  }

  /** @returns undefined if the step has thrown an objection */
  async collect<Result>(step: () => Result | Promise<Result>): Promise<Result | undefined> {
    try {
      return await step();
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      this.add(error);
      return undefined;
    }
  }

  /** @throws the only objection, or an error that has the code of the first and lists all */
  throwIfAny(): void {
    const [first, second] = this.#errors;
    if (first === undefined) return;
    if (second === undefined) throw first;
    const items = this.#errors.map(({ message, advice }, index) =>
      [`${index + 1}. ${message}`, ...(advice?.split('\n') ?? [])].join('\n   '),
    );
    throw new KlosetError(
      first.code,
      `there are ${items.length} objections to this setup:\n${items.join('\n')}`,
    );
  }
}
