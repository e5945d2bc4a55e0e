import { hash } from 'node:crypto';
import { stripTypeScriptTypes } from 'node:module';
import { Instrumenter } from '@stryker-mutator/instrumenter';

export interface Mutant {
  /** The value that switches this mutant on in the instrumented code. */
  readonly id: string;
  readonly file: string;
  readonly line: number;
  readonly column: number;
  readonly original: string;
  readonly replacement: string;
}

export interface Instrumented {
  /** JavaScript by source file. It contains every mutant, each behind a switch. */
  readonly code: Readonly<Record<string, string>>;
  readonly mutants: readonly Mutant[];
}

const SILENT_LOGGER = new Proxy({}, { get: () => () => false }) as ConstructorParameters<
  typeof Instrumenter
>[0];

/** Applies all mutators of StrykerJS to the text of the source files. It writes no file. */
export async function instrument(sources: ReadonlyMap<string, string>): Promise<Instrumented> {
  const { files, mutants } = await new Instrumenter(SILENT_LOGGER).instrument(
    Array.from(sources, ([name, content]) => ({ name, content, mutate: true })),
    { plugins: null, legacyDecorators: false, excludedMutations: [], ignorers: [] },
  );
  return {
    code: Object.fromEntries(files.map(({ name, content }) => [name, stripTypeScriptTypes(content)])),
    mutants: mutants.map(({ id, fileName, location: { start, end }, replacement }) => {
      const lines = sources
        .get(fileName)!
        .split('\n', end.line + 1)
        .slice(start.line);
      lines.push(lines.pop()!.slice(0, end.column));
      const original = lines.join('\n').slice(start.column);
      return { id, file: fileName, line: start.line + 1, column: start.column + 1, original, replacement };
    }),
  };
}

/** Returns a uniform sample, which depends only on the seed and the source code. */
export function takeSample(mutants: readonly Mutant[], seed: string, size: number): Mutant[] {
  return mutants
    .map((mutant) => ({ mutant, rank: hash('sha256', `${seed} ${formatMutant(mutant)}`) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .slice(0, size)
    .map(({ mutant }) => mutant);
}

export function formatMutant({ file, line, column, original, replacement }: Mutant): string {
  const shorten = (code: string): string => code.replaceAll(/\s+/g, ' ').replace(/^(.{90}).+/, '$1…');
  return `${file}:${line}:${column}  ${shorten(original)}  →  ${shorten(replacement)}`;
}
