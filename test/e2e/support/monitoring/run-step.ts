/** Prints the duration and the result of a long step at once, because Jest reports nothing before the end of a file. */
export async function runStep(name: string, step: () => Promise<unknown>): Promise<void> {
  const start = performance.now();
  const print = (result: string): void => {
    process.stderr.write(`${name} (${Math.round((performance.now() - start) / 1000)} s): ${result}\n`);
  };
  try {
    await step();
    print('passed');
  } catch (error) {
    print(`FAILED\n${(error as Error).stack}`);
    throw error;
  }
}
