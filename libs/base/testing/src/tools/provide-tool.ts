import { existsSync } from 'node:fs';
import { access, constants } from 'node:fs/promises';
import path from 'node:path';
import { run } from '../run.ts';
import { buildIntoCacheIfMissing, getToolCacheFolder } from './cache-folder.ts';
import { findProgram } from './needs.ts';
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
  toolDefinition: ToolRow = TOOLS[name],
): Promise<ProvidedTool> {
  const failures: unknown[] = [];
  let downloadFailure: unknown;
  for (const source of toolDefinition.sources) {
    try {
      if (source.kind === 'download' && (await hasGoBuild(name, toolDefinition))) continue;
      const providedTool = await provideToolFromSource(name, toolDefinition, source, log);
      if (providedTool === undefined) continue;
      log(`${name}: ${providedTool.origin}`);
      return providedTool;
    } catch (error) {
      failures.push(error);
      if (source.kind === 'download') downloadFailure = error;
    }
  }
  // A download, or else the last source, has the fewest prerequisites, so its failure is the one that a user can act on.
  const failure = downloadFailure ?? failures.at(-1);
  throw new ToolUnavailableError(
    failure instanceof Error ? failure.message.split('\n')[0]! : 'no suitable version is on PATH',
    { name, advice: toolDefinition.howToGetIt },
    new AggregateError(failures),
  );
}

/** A machine on which the download has failed keeps its Go build, and does not wait for the network each time. */
async function hasGoBuild(name: ToolName, toolDefinition: ToolRow): Promise<boolean> {
  const source = toolDefinition.sources.find((each) => each.kind === 'go');
  if (source === undefined) return false;
  const { key } = await createRecipe(toolDefinition, source);
  return existsSync(path.join(getToolCacheFolder(), `${name}-${key}`));
}

/** Whether a tool is on PATH in the required version. Nothing is fetched. */
export async function isToolOnPath(name: ToolName): Promise<boolean> {
  const row: ToolRow = TOOLS[name];
  const source = row.sources.find((each) => each.kind === 'path');
  return source !== undefined && (await findToolOnPath(row, source.version)) !== undefined;
}

async function provideToolFromSource(
  name: ToolName,
  toolDefinition: ToolRow,
  source: ToolSource,
  log: ProgressLogger,
): Promise<ProvidedTool | undefined> {
  if (source.kind === 'path') return findToolOnPath(toolDefinition, source.version);
  const {
    needs: installer,
    key: versionCacheKey,
    progress: progressMessage,
    origin: originDescription,
    bin: binSubfolder,
    installInto,
  } = await createRecipe(toolDefinition, source);
  const installFolder = await buildIntoCacheIfMissing(`${name}-${versionCacheKey}`, async (unfinished) => {
    if (findProgram(installer) === undefined) throw new ToolUnavailableError(`${installer} is not installed`);
    log(`${name}: ${progressMessage}`);
    await installInto(unfinished);
  });
  const providedTool = await requireToolInFolder(
    path.join(installFolder, binSubfolder),
    toolDefinition,
    `${originDescription}, in ${installFolder}`,
  );
  // Check that the programs start. If a library is missing or libc is too old, the next source is tried.
  if (source.kind === 'debian' && source.libraries !== undefined)
    for (const programPath of Object.values(providedTool.programs))
      await run(programPath, [source.versionFlag ?? '--version']);
  if (source.kind === 'download' && source.isDynamicallyLinked === true)
    for (const programPath of Object.values(providedTool.programs)) await run(programPath, ['--version']);
  return providedTool;
}

async function findToolOnPath(
  toolDefinition: ToolRow,
  version: { readonly args: string[]; readonly pattern: RegExp } | undefined,
): Promise<ProvidedTool | undefined> {
  for (const folder of (process.env['PATH'] ?? '').split(path.delimiter)) {
    if (!path.isAbsolute(folder)) continue;
    const providedTool = await requireToolInFolder(
      folder,
      toolDefinition,
      `found on PATH, in ${folder}`,
    ).catch(() => undefined);
    if (providedTool === undefined) continue;
    if (version === undefined) return providedTool;
    const mainProgram = providedTool.programs[toolDefinition.programs[0]!]!;
    // A program that does not start must not hide a working one later on PATH.
    const { stdout } = await run(mainProgram, version.args).catch(() => ({ stdout: '' }));
    if (version.pattern.test(stdout)) return providedTool;
  }
  return undefined;
}

async function requireToolInFolder(
  folder: string,
  toolDefinition: ToolRow,
  origin: string,
): Promise<ProvidedTool> {
  const programPathByName: Record<string, string> = {};
  for (const name of toolDefinition.programs) {
    const programPath = path.join(folder, name);
    await access(programPath, constants.X_OK);
    programPathByName[name] = programPath;
  }
  return { programs: programPathByName, origin };
}
