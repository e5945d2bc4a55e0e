import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { generateDefinitionKeyPair } from '../registry/definition-signing-keys.ts';
import { type ServiceName } from './boot.ts';
import { readDefinitionKeys } from './read-definition-keys.ts';

describe('the definition keys in a shared configuration', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'kloset-definition-keys-'));
  const definitions = {
    signingKeyFile: path.join(folder, 'signing.key'),
    publicKeyFile: path.join(folder, 'signing.key.pub'),
  };
  const pair = generateDefinitionKeyPair();
  beforeAll(() => writeFileSync(definitions.publicKeyFile, pair.publicKey));
  afterAll(() => rmSync(folder, { recursive: true }));
  const read = (service: ServiceName) => readDefinitionKeys(service, { definitions });

  it('are read only by the services that need them', () => {
    expect(read('snapshot-worker')).toMatchObject({ signing: undefined, isRequired: true });
    expect(read('storage-writer')).toMatchObject({ known: [], isRequired: false });
    for (const service of ['api', 'embedded'] as const) {
      expect(() => read(service)).toThrow(expect.objectContaining({ code: 'secret.unreadable' }) as Error);
    }
    writeFileSync(definitions.signingKeyFile, pair.signingKey);
    expect(read('api').signing).toBeDefined();
  });

  it('stop a worker that cannot read its public key, which would otherwise accept any definition', () => {
    const missing = { ...definitions, publicKeyFile: path.join(folder, 'nowhere') };
    expect(() => readDefinitionKeys('snapshot-worker', { definitions: missing })).toThrow('nowhere');
  });
});
