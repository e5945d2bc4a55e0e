import { DockerfileParser, type Instruction } from 'dockerfile-ast';
import { text } from './repository.ts';

export interface Stage {
  readonly name: string;
  /** The name of another stage or of an image. */
  readonly base: string;
  readonly steps: readonly Step[];
}

export interface Step {
  readonly instruction: string;
  /** Continued lines are joined, without the comments between them. */
  readonly argument: string;
}

/** The stages of the Dockerfile in their order, for a target architecture. */
export function stages(architecture = 'amd64'): Stage[] {
  const found: { name: string; base: string; steps: Step[] }[] = [];
  for (const step of DockerfileParser.parse(text('Dockerfile')).getInstructions().map(parseStep)) {
    const [, base = '', name = ''] = /^(\S+)(?:\s+AS\s+(\S+))?$/i.exec(step.argument) ?? [];
    if (step.instruction === 'FROM')
      found.push({ name, base: base.replace('${TARGETARCH:-amd64}', architecture), steps: [] });
    else found.at(-1)?.steps.push(step);
  }
  return found;
}

/** The value of an ARG before the first stage. */
export function globalArgument(name: string): string | undefined {
  const [argument] = DockerfileParser.parse(text('Dockerfile'))
    .getInitialARGs()
    .map((each) => each.getProperty())
    .filter((property) => property?.getName() === name);
  return argument?.getValue() ?? undefined;
}

/** Returns a stage and the stages that it is based on, starting with the base. */
export function lineage(name: string): Stage[] {
  const all = stages();
  const stage = all.find((each) => each.name === name);
  return stage === undefined ? [] : [...lineage(stage.base), stage];
}

/** Returns the argument of the last such instruction, which is the one that applies to the image. */
export function lastArgument(name: string, instruction: string): string | undefined {
  return lineage(name)
    .flatMap(({ steps }) => steps)
    .findLast((step) => step.instruction === instruction)?.argument;
}

export interface Copy {
  /** The source stage, or undefined for the build context. */
  readonly from: string | undefined;
  readonly sources: readonly string[];
  readonly target: string;
}

export function parseCopy({ argument }: Step): Copy {
  const words = argument.split(/\s+/);
  const from = words.find((word) => word.startsWith('--from='))?.slice('--from='.length);
  const places = words.filter((word) => !word.startsWith('--'));
  return { from, sources: places.slice(0, -1), target: places.at(-1)! };
}

function parseStep(instruction: Instruction): Step {
  const keyword = instruction.getKeyword();
  const argument = instruction
    .getTextContent()
    .split('\n')
    .filter((line) => !line.trimStart().startsWith('#'))
    .map((line) => line.replace(/\\\s*$/, ' '))
    .join('')
    .slice(keyword.length)
    .trim();
  return { instruction: keyword, argument };
}
