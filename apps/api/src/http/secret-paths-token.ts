/** Injection token for the `FileNames` that hide the paths of secret files from callers who are not administrators. */
export const FILE_NAMES = Symbol('FILE_NAMES');
