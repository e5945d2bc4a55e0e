/* Substitutes the two modules of the product that lead out of its main thread, and applies the speed-ups. */
import { registerHooks } from 'node:module';
import { applyFault, type Fault } from '../faults/faults.ts';
import { speedUpModule } from './speed-ups.ts';

const REPLACEMENTS = new Map([
  [
    '/libs/database/etcd/src/client/connect-etcd.ts',
    new URL('../model/etcd-connection.ts', import.meta.url).href,
  ],
  [
    '/libs/engine/snapshot-io/src/threads/idle-threads.ts',
    new URL('in-process-threads.ts', import.meta.url).href,
  ],
]);

/** @param fault a deliberate fault to put into the product */
export function replaceModules(fault?: Fault): void {
  registerHooks({
    resolve(specifier, context, nextResolve) {
      // Each copy of the thread's module gets a port of its own.
      const thread = /\?thread=\d+$/.exec(context.parentURL ?? '')?.[0];
      if (specifier === 'node:worker_threads' && thread !== undefined)
        return { url: new URL(`thread-port.ts${thread}`, import.meta.url).href, shortCircuit: true };
      const resolved = nextResolve(specifier, context);
      const url = REPLACEMENTS.get(resolved.url.slice(resolved.url.lastIndexOf('/libs/')));
      return url === undefined ? resolved : { url, shortCircuit: true };
    },
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      if (loaded.format !== 'module-typescript') return loaded;
      const original = Buffer.from(loaded.source as Uint8Array).toString();
      const source = fault !== undefined && url.endsWith(fault.file) ? applyFault(fault, original) : original;
      const path = url.slice(url.lastIndexOf('/libs/'));
      return { ...loaded, source: separateMemoryBudgets(path, speedUpModule(path, source)) };
    },
  });
}

/** Simulated processes share their modules, so a paused follower could otherwise hold the memory budget of all the others. */
function separateMemoryBudgets(path: string, source: string): string {
  if (path !== '/libs/store/kloset/src/store/read-object.ts') return source;
  const schedulerUrl = new URL('scheduler.ts', import.meta.url).href;
  return `${source}
    import { scheduler } from '${schedulerUrl}';
    const withSharedBudget = withMemoryBudget;
    withMemoryBudget = (url, ...rest) => withSharedBudget(url + ' ' + scheduler.process.id, ...rest);`;
}
