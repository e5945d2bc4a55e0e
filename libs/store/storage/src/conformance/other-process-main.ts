/**
 * The child process of the conformance suite:
 *
 *   node other-process-main.ts URL race ID COUNT    prints "ready", waits for a line, puts, prints what it created
 *   node other-process-main.ts URL write PREFIX     puts many objects and prints each name once it is acknowledged
 */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { openStorage } from '../open-storage.ts';
import { type Storage } from '../storage.ts';
import { bytesForRacingWriter } from './check.ts';

/** The number of concurrent puts, as in a backup. */
const concurrentPuts = 4;

/**
 * The maximum number of objects to write, which is more than any check waits for. The limit lets a slower reader finish
 * reading all of them.
 */
const maxObjects = 60;

async function runPutsOnStartSignal(storage: Storage, writerId: string, count: number): Promise<void> {
  process.stdout.write('ready\n');
  await once(process.stdin, 'data');
  process.stdin.pause();
  const createdNames: string[] = [];
  let nextIndex = 0;
  const runPutLoop = async (): Promise<void> => {
    while (nextIndex < count) {
      const name = `race/${nextIndex}`;
      nextIndex += 1;
      if ((await storage.put(name, bytesForRacingWriter(writerId, name))) === 'created')
        createdNames.push(name);
    }
  };
  await Promise.all(Array.from({ length: concurrentPuts }, runPutLoop));
  process.stdout.write(`${JSON.stringify(createdNames)}\n`);
  await storage.close();
}

async function writeUntilKilled(storage: Storage, prefix: string): Promise<void> {
  let startedPutCount = 0;
  const runPutLoop = async (): Promise<void> => {
    while ((startedPutCount += 1) <= maxObjects) {
      const bytes = randomBytes(100_000 + Math.floor(Math.random() * 1_000_000));
      const name = prefix + createHash('sha256').update(bytes).digest('hex');
      await storage.put(name, bytes);
      process.stdout.write(`${name}\n`);
    }
  };
  await Promise.all(Array.from({ length: concurrentPuts }, runPutLoop));
  process.stdin.resume();
}

const [url = '', mode, argument = '', count] = process.argv.slice(2);
const storage = await openStorage(url);
if (mode === 'race') await runPutsOnStartSignal(storage, argument, Number(count));
else await writeUntilKilled(storage, argument);
