import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { generateDefinitionKeyPair } from '@etcd-kloset/platform';

export interface DefinitionFiles {
  /** The `definitions` section of the configuration. */
  readonly definitions: { readonly signingKeyFile: string; readonly publicKeyFile: string };
  readonly publicKey: string;
  remove(): void;
}

/** Writes a key pair for signing cluster definitions to files. */
export function makeDefinitionFiles(): DefinitionFiles {
  const folder = mkdtempSync(path.join(tmpdir(), 'kloset-api-keys-'));
  const definitions = { signingKeyFile: path.join(folder, 'key'), publicKeyFile: path.join(folder, 'pub') };
  const { signingKey, publicKey } = generateDefinitionKeyPair();
  writeFileSync(definitions.signingKeyFile, signingKey, { mode: 0o600 });
  writeFileSync(definitions.publicKeyFile, publicKey);
  return { definitions, publicKey, remove: () => rmSync(folder, { recursive: true, force: true }) };
}
