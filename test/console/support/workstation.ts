import { copyFile, mkdtemp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { run } from '@etcd-kloset/testing';
import { PROGRAM } from '../../e2e/support/command.ts';
import { type Services } from './services.ts';

interface Workstation {
  readonly folder: string;
  /** Runs commands that the console has shown in a shell, and returns their output. It rejects if one fails. */
  run(commands: string): Promise<string>;
}

/** Creates a folder with the owner key and the program, in which the console's commands run as they are. */
export async function createWorkstation(
  parent: string,
  { state }: Services,
  env: { readonly PATH: string } & NodeJS.ProcessEnv,
): Promise<Workstation> {
  const folder = await mkdtemp(path.join(parent, 'workstation-'));
  await copyFile(path.join(state, 'identity.txt'), path.join(folder, 'identity.txt'));
  const script = `#!/bin/sh\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`;
  await writeFile(path.join(folder, 'etcd-kloset'), script, { mode: 0o755 });
  const { NODE_COMPILE_CACHE } = process.env;
  const options = {
    cwd: folder,
    env: { NODE_COMPILE_CACHE, ...env, HOME: folder, PATH: `${folder}:${env.PATH}` },
  };
  return { folder, run: async (commands) => (await run('sh', ['-ec', commands], options)).stdout };
}
