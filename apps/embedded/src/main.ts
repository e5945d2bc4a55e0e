import { setFlagsFromString } from 'node:v8';
import { formatFatalError } from '@etcd-kloset/platform';
import { EmbeddedError } from './errors.ts';
import { runAllServices } from './run.ts';

// Keeping V8's young generation from growing saves a fifth of the memory at almost no cost in speed. V8
// rereads the flag at every collection.
setFlagsFromString('--semi-space-growth-factor=1');

try {
  process.exit(await runAllServices(process.argv.slice(2), process.env));
} catch (error) {
  process.stderr.write(`${formatFatalError(error)}\n`);
  process.exit(error instanceof EmbeddedError && error.code === 'start.usage' ? 2 : 1);
}
