import { ToolUnavailableError } from './tool-unavailable.ts';

/**
 * `describe` for a suite that needs a program which may not be on this machine:
 *
 *     await describeWith(requireEtcd('3.6'), 'a cluster of etcd 3.6', (etcd) => { it(...) });
 *
 * If the tool is unavailable, the suite is skipped with instructions for getting it. In CI it fails instead,
 * so that a check cannot silently stop running.
 */
export async function describeWith<Tool>(
  tool: Promise<Tool>,
  title: string,
  suite: (tool: Tool) => void,
): Promise<void> {
  let had: Tool;
  try {
    had = await tool;
  } catch (error) {
    if (error instanceof ToolUnavailableError && process.env['CI'] !== 'true')
      defineSkippedSuite(title, error);
    else defineFailingSuite(title, error);
    return;
  }
  describe(title, () => suite(had));
}

function defineSkippedSuite(title: string, reason: ToolUnavailableError): void {
  describe(title, () => {
    it.skip(`needs a program: ${reason.message}`, () => undefined);
  });
}

function defineFailingSuite(title: string, reason: unknown): void {
  describe(title, () => {
    it('has the programs it needs', () => {
      throw reason;
    });
  });
}
