import { access, constants } from 'node:fs/promises';
import path from 'node:path';
import { run } from '../run.ts';
import { buildOnce } from './cache-folder.ts';
import { createRecipe } from './recipes.ts';
import { type ToolName, type ToolRow, type ToolSource, TOOLS } from './tool-table.ts';
import { ToolUnavailableError } from './tool-unavailable.ts';

export interface ProvidedTool {
  /** The absolute path of each program of the tool. */
  readonly programs: Readonly<Record<string, string>>;
  /** Where it comes from, in a few words. */
  readonly origin: string;
}

/** Receives progress messages about finding, downloading and building tools. */
export type ProgressLogger = (line: string) => void;

/**
 * Finds or fetches a tool by trying its sources in order. Nothing is installed on the machine: downloads go
 * to the cache folder (see cache-folder.ts). Rejects with {@link ToolUnavailableError} if no source works.
 */
export async function provideTool(
  name: ToolName,
  log: ProgressLogger = () => undefined,
): Promise<ProvidedTool> {
  const toolDefinition: ToolRow = TOOLS[name];
  const failures: unknown[] = [];
  for (const source of toolDefinition.sources) {
    try {
      const provided = await provideToolFromSource(name, toolDefinition, source, log);
      if (provided === undefined) continue;
      log(`${name}: ${provided.origin}`);
      return provided;
    } catch (error) {
      failures.push(error);
    }
  }
  const reasons = failures.map((error) => (error instanceof Error ? error.message : String(error)));
  throw new ToolUnavailableError(
    `${name} is not available on this machine. ${toolDefinition.howToGetIt}${reasons.map((reason) => `\n  ${reason}`).join('')}`,
    new AggregateError(failures),
  );
}

async function provideToolFromSource(
  name: ToolName,
  toolDefinition: ToolRow,
  source: ToolSource,
  log: ProgressLogger,
): Promise<ProvidedTool | undefined> {
  if (source.kind === 'path') return findToolOnPath(toolDefinition, source.version);
  const { key, progress, origin, bin, installInto } = await createRecipe(toolDefinition, source);
  const folder = await buildOnce(`${name}-${key}`, async (unfinished) => {
    log(`${name}: ${progress}`);
    await installInto(unfinished);
  });
  const provided = await requireToolInFolder(
    path.join(folder, bin),
    toolDefinition,
    `${origin}, in ${folder}`,
  );
  // Check that the programs start. If a library is missing or libc is too old, the next source is tried.
  if (source.kind === 'debian' && source.libraries !== undefined)
    for (const program of Object.values(provided.programs))
      await run(program, [source.versionFlag ?? '--version']);
  return provided;
}

async function findToolOnPath(
  toolDefinition: ToolRow,
  version: { readonly args: string[]; readonly pattern: RegExp } | undefined,
): Promise<ProvidedTool | undefined> {
  for (const folder of (process.env['PATH'] ?? '').split(path.delimiter)) {
    if (!path.isAbsolute(folder)) continue;
    const provided = await requireToolInFolder(folder, toolDefinition, `found on PATH, in ${folder}`).catch(
      () => undefined,
    );
    if (provided === undefined) continue;
    if (version === undefined) return provided;
    const mainProgram = provided.programs[toolDefinition.programs[0]!]!;
    const { stdout } = await run(mainProgram, version.args);
    if (version.pattern.test(stdout)) return provided;
  }
  return undefined;
}

async function requireToolInFolder(
  folder: string,
  toolDefinition: ToolRow,
  origin: string,
): Promise<ProvidedTool> {
  const programs: Record<string, string> = {};
  for (const name of toolDefinition.programs) {
    const program = path.join(folder, name);
    await access(program, constants.X_OK);
    programs[name] = program;
  }
  return { programs, origin };
}
