import { type Session } from './session.ts';

/** One step of a plan. All hosts finish it before any host begins the next. */
export interface Phase {
  /** The description in the plan, as an imperative: `stop etcd`. */
  readonly description: string;
  readonly execute: () => Promise<unknown>;
}

export function formatPhases({ isLocal }: Session, phases: readonly Pick<Phase, 'description'>[]): string {
  return formatNumberedList(
    `What will be done${isLocal ? ' on this host' : ''}:`,
    phases.map(({ description }) => description),
  );
}

export function formatNumberedList(heading: string, items: readonly string[]): string {
  return [heading, ...items.map((item, at) => `  ${at + 1}. ${item}`)].join('\n');
}

export async function runPhases({ report, signal }: Session, phases: readonly Phase[]): Promise<void> {
  for (const [index, { description, execute }] of phases.entries()) {
    signal.throwIfAborted();
    report.note(`step ${index + 1} of ${phases.length}: ${description}`);
    await execute();
  }
}

/** Ends a `recover` that was only asked for its plan. */
export class PlanOnly extends Error {
  /** For the JSON answer. */
  readonly plan: { readonly plan: string };
  /** Whether a diagnosis before the plan has found a fault. */
  readonly hasFindings: boolean;

  constructor(plan: PlanOnly['plan'] & { readonly diagnosis?: readonly unknown[] | null }) {
    super('only the plan was asked for');
    this.plan = plan;
    this.hasFindings = (plan.diagnosis?.length ?? 0) > 0;
  }
}

/**
 * Shows a plan and asks for confirmation.
 *
 * @param jsonOutput the plan's fields for `--json`
 * @throws PlanOnly with `--dry-run`, and with `--ssh --json` unless `--yes` is given; KlosetError `recover.not-agreed`
 */
export async function confirmPlan(session: Session, text: string, jsonOutput: object = {}): Promise<void> {
  if (!isPlanOnly(session)) return session.confirm(text);
  session.report.explain(text);
  throw new PlanOnly({ ...jsonOutput, plan: text });
}

export function isPlanOnly({ options, isLocal }: Session): boolean {
  return options.dryRun === true || (!isLocal && options.json === true && options.yes !== true);
}
