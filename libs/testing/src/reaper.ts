import { type ChildProcess, spawn } from 'node:child_process';

/**
 * Kills servers and removes their folder when the process that started them (the owner) exits, even through
 * `kill -9`. An `exit` handler would not work, because Jest does not run the handlers that tests register.
 */
export interface Reaper {
  /** Registers a process to be killed when the owner exits. */
  watch(pid: number): void;
  /** Unregisters a process that has exited, because its PID may be reused. */
  forget(pid: number): void;
  /** Cancels the cleanup. Call this after cleaning up normally. */
  dismiss(): void;
}

/** Reads commands from a pipe until the owner's exit closes it, and then runs the last one. */
const SCRIPT = 'last=; while IFS= read -r line; do last="$line"; done; eval "$last"';

/**
 * The pending cleanup of every reaper in this process. They share one shell, because starting a shell takes
 * as long as starting a server.
 */
const left = new Map<Reaper, { readonly folder: string; readonly pids: Set<number> }>();
let shell: ChildProcess | undefined;

export function startReaper(folder: string): Reaper {
  const pids = new Set<number>();
  const reaper: Reaper = {
    watch(pid) {
      pids.add(pid);
      sendCleanupCommand();
    },
    forget(pid) {
      pids.delete(pid);
      sendCleanupCommand();
    },
    dismiss() {
      left.delete(reaper);
      sendCleanupCommand();
    },
  };
  left.set(reaper, { folder, pids });
  sendCleanupCommand();
  return reaper;
}

function sendCleanupCommand(): void {
  shell ??= startShell();
  const all = [...left.values()];
  const pids = all.flatMap((each) => [...each.pids]);
  const folders = all.map(({ folder }) => folder).filter((folder) => folder !== '');
  const kill = pids.length === 0 ? '' : `kill -9 ${pids.join(' ')}; `;
  shell.stdin!.write(`${kill}rm -rf -- ${folders.map(shellQuote).join(' ')}\n`);
}

function startShell(): ChildProcess {
  const child = spawn('/bin/sh', ['-c', SCRIPT, 'reaper'], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // It must not keep its owner alive.
  child.unref();
  (child.stdin as unknown as { unref(): void }).unref();
  return child;
}

function shellQuote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
