/**
 * Locates the script of a worker thread: next to this file when running from source, or next to the bundle,
 * where thread scripts are stored under their base names.
 *
 * @param name the path relative to this folder, without extension, such as `worker-thread`
 */
export function getWorkerUrl(name: string): URL {
  if (import.meta.url.endsWith('.ts')) return new URL(`./${name}.ts`, import.meta.url);
  return new URL(`./${name.slice(name.lastIndexOf('/') + 1)}.js`, import.meta.url);
}
