import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type HostFiles } from '../host-files.ts';

/** A file's content, or the target of a symbolic link. */
export type TestHostFile = string | Uint8Array | { readonly link: string };

/** Creates a host's files in a temporary folder. A name that ends in a slash is a folder. */
export function createTestHost(entries: Readonly<Record<string, TestHostFile>>): HostFiles & Disposable {
  const root = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-host-'));
  for (const [name, content] of Object.entries(entries)) {
    const file = path.join(root, name);
    mkdirSync(name.endsWith('/') ? file : path.dirname(file), { recursive: true });
    if (name.endsWith('/')) continue;
    if (typeof content === 'string' || content instanceof Uint8Array) writeFileSync(file, content);
    else symlinkSync(content.link, file);
  }
  return {
    root,
    [Symbol.dispose]: () => {
      rmSync(root, { recursive: true, force: true });
    },
  };
}
