import { defineUnrunnableTest } from './needs.ts';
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
  let resolvedTool: Tool;
  try {
    resolvedTool = await tool;
  } catch (error) {
    if (error instanceof ToolUnavailableError) defineUnrunnableTest(title, `a program: ${error.message}`);
    else
      it(title, () => {
        throw error;
      });
    return;
  }
  describe(title, () => suite(resolvedTool));
}
