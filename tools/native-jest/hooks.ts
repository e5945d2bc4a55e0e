/** Module hooks for tests. Node strips types itself, and swc compiles decorators and the console's code. */
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';
import path from 'node:path';
import { transformSync } from '@swc/core';

const siblingFileUrl = (file: string): string => pathToFileURL(path.resolve(import.meta.dirname, file)).href;
const THREADS = siblingFileUrl('../spec-support/bundled-threads.ts');
const GLOBALS = siblingFileUrl('globals.ts');
const FAST_CHECK = siblingFileUrl('fast-check.ts');

/** The output of swc by source file, with an inline source map. Coverage needs it to map offsets to lines. */
export const compiledBySwc = new Map<string, string>();

registerHooks({
  resolve(specifier, context, next) {
    if (specifier === '@jest/globals') return { url: GLOBALS, shortCircuit: true };
    if (specifier.endsWith('/worker-url.ts')) return { url: THREADS, shortCircuit: true };
    if (specifier === 'fast-check' && context.parentURL !== FAST_CHECK)
      return { url: FAST_CHECK, shortCircuit: true };
    // Resolving the URL here skips Node's file and package.json lookups, which are a third of the load time.
    if (specifier.startsWith('.') && specifier.endsWith('.ts'))
      return {
        url: new URL(specifier, context.parentURL).href,
        format: 'module-typescript',
        shortCircuit: true,
      };
    return next(specifier, context);
  },
  load(url, context, next) {
    if (!url.startsWith('file:') || !/\.tsx?$/.test(url) || !/\/apps\/|\.processor\.ts$/.test(url))
      return next(url, context);
    const file = fileURLToPath(url);
    const source = readFileSync(file, 'utf8');
    // swc removes imports that are used only as types. In the console, such modules may need a browser.
    const isConsoleSource = url.includes('/apps/console/');
    if (!isConsoleSource && !/^\s*@[A-Z]|\(@[A-Z]/m.test(source)) return next(url, context);
    const { code } = transformSync(source, {
      filename: file,
      sourceMaps: 'inline',
      jsc: {
        target: 'es2024',
        parser: { syntax: 'typescript', decorators: true, tsx: url.endsWith('.tsx') },
        transform: { legacyDecorator: true, react: { runtime: 'automatic' } },
      },
      module: { type: 'es6' },
    });
    compiledBySwc.set(file, code);
    return { format: 'module', source: code, shortCircuit: true };
  },
});
