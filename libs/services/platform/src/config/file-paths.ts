import path from 'node:path';

/**
 * Whether a path is relative and canonical: without `.`, `..`, empty segments, backslashes or control
 * characters.
 */
export function isCanonicalRelativePath(file: string): boolean {
  return (
    !path.isAbsolute(file) &&
    !/[\p{Cc}\\]/u.test(file) &&
    file.split('/').every((part) => part !== '' && part !== '.' && part !== '..')
  );
}

/** Whether a file is somewhere in a folder, both absolute. Links are not followed. */
export function isInsideFolder(file: string, folder: string): boolean {
  const relativePath = path.relative(folder, file);
  return (
    relativePath !== '' &&
    relativePath !== '..' &&
    !relativePath.startsWith(`..${path.sep}`) &&
    !path.isAbsolute(relativePath)
  );
}
