import { userInfo } from 'node:os';
import path from 'node:path';

/**
 * Returns the user's home folder, or undefined if there is none, as in many containers. An empty or relative
 * `HOME` is ignored, because it would resolve against the working directory.
 */
export function getHomeFolder(
  environment: Readonly<Record<string, string | undefined>> = process.env,
): string | undefined {
  const homePath = environment['HOME'] ?? '';
  if (path.isAbsolute(homePath)) return homePath;
  try {
    const { homedir } = userInfo();
    return path.isAbsolute(homedir) ? homedir : undefined;
  } catch {
    // The user has no entry in the password database.
    return undefined;
  }
}
