import { enableCompileCache } from 'node:module';
import path from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { NOHUP_VARIABLE } from '@etcd-kloset/snapshot-io';
import { keepThreadPoolAwake } from '@etcd-kloset/timing';
import { CliError } from './cli-error.ts';
import { getFailureExitCode } from './commands/all-commands.ts';
import { isUnderNohup } from './detect-nohup.ts';
import { Interrupted } from './interrupted-error.ts';
import { formatFailure } from './output/failure.ts';
import { createEscapingWriter } from './output/escaping-writer.ts';
import { runCommandLine, wantsJson } from './run.ts';

/**
 * After a signal, the process exits at the latest after this time. Exiting early never corrupts data on disk.
 */
const GRACE_MS = 10_000;
/**
 * Signals this close together count as one. The terminal sends ^C to npm, to `bin/etcd-kloset.js` and to this
 * process, and the first two forward it.
 */
const DUPLICATE_SIGNAL_MS = 300;

// Keeping V8's young generation small saves a third of the memory with many small rows, at almost no cost in
// speed. V8 reads the flag at every collection, so it can be set at run time.
setFlagsFromString('--semi-space-growth-factor=1');

// The join job copies bytes in native code, so V8's optimizing compilers would mostly add to its idle memory. Loading the
// command's modules would already start them.
if (process.argv[2] === 'join')
  for (const flag of ['--no-turbofan', '--no-maglev', '--optimize-for-size']) setFlagsFromString(flag);

// The compile cache halves the time to load a command. The path repeats `resolveXdgFolder`, because importing that
// would load a library.
const { HOME = '', XDG_CACHE_HOME = path.join(HOME, '.cache') } = process.env;
if (path.isAbsolute(XDG_CACHE_HOME)) enableCompileCache(path.join(XDG_CACHE_HOME, 'etcd-kloset/compiled'));

keepThreadPoolAwake();

const controller = new AbortController();
let interruptedAt = 0;
let reportInterrupt = (): void => undefined;
const ignoresHangups = isUnderNohup(process.env);
if (ignoresHangups) process.env[NOHUP_VARIABLE] = '1';
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => {
    // A terminal that closes can send several hangups, and none of them may cut the cleanup short.
    if (signal === 'SIGHUP' && (ignoresHangups || controller.signal.aborted)) return;
    const interruptedError = new Interrupted(signal);
    const exitNow = (): void => {
      if (!hasCommandFinished) reportInterrupt();
      process.exit(interruptedError.exitCode);
    };
    // A second signal exits immediately.
    if (controller.signal.aborted) {
      if (performance.now() - interruptedAt > DUPLICATE_SIGNAL_MS) exitNow();
      return;
    }
    interruptedAt = performance.now();
    controller.abort(interruptedError);
    setTimeout(exitNow, GRACE_MS).unref();
  });
}

const words = process.argv.slice(2);
const failureExitCode = getFailureExitCode(words);

// If the reader closes the pipe, as `head` does, the command continues and keeps its exit code. Any other
// error on standard output is a failure. Errors on standard error are ignored, because there is nowhere to
// report them.
let hasStdoutFailed = false;
const raiseExitCodeIfStdoutFailed = (code: number): number =>
  hasStdoutFailed ? Math.max(code, failureExitCode) : code;
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code === 'EPIPE' || hasStdoutFailed) return;
  hasStdoutFailed = true;
  process.exitCode = raiseExitCodeIfStdoutFailed(Number(process.exitCode ?? 0));
  createEscapingWriter(process.stderr).write(
    formatFailure(outputFailedError(error), wantsJson(words, process.env)),
  );
});
process.stderr.on('error', () => undefined);

// Node exits with 1 on an uncaught error. For `diff`, 1 is a regular result, so the command's failure code is
// used instead.
let hasCommandFinished = false;
process.on('exit', (code) => {
  if (!hasCommandFinished && code === 1) process.exitCode = failureExitCode;
});

const exitCode = await runCommandLine(words, {
  stdin: process.stdin,
  stdout: process.stdout,
  stderr: process.stderr,
  environment: process.env,
  signal: controller.signal,
  beforeForcedExit: (report) => (reportInterrupt = report),
});
hasCommandFinished = true;
process.exitCode = raiseExitCodeIfStdoutFailed(exitCode);

function outputFailedError(cause: Error): CliError {
  return new CliError('output.failed', 'the result cannot be written to standard output', {
    advice: 'The command itself completed; only its output is lost.',
    cause,
  });
}
