import { type StoredDefinitionInput } from '../config/definition-schema.ts';
import { type ClusterDefinition } from '../config/cluster-definition.ts';

/**
 * The name of a file that deliberately does not exist. An older worker fails with a retryable error that names it, and
 * a newer worker takes the retry.
 */
const PLACEHOLDER = 'stored-credentials-need-a-newer-release';

/**
 * Older releases ignore a whole definition that has a field they do not know. During a rolling upgrade they would skip the
 * cluster's backups, and its retention labels. So such a definition is stored together with a fallback that older releases
 * can read. The fallback never allows more than the definition does, and never yields a backup without its attachments.
 *
 * @param previous the definition that is replaced. Where stored credentials take the place of its files, older workers keep
 *   using those files.
 * @returns undefined when older releases can read the definition itself
 */
export function buildDefinitionForOlderReleases(
  definition: StoredDefinitionInput,
  secretsFolder: string | undefined,
  previous?: ClusterDefinition & { readonly secretsFolder?: string | undefined },
): StoredDefinitionInput | undefined {
  const { allowedEndpoints, credentialsTag, storedSecrets, ...compatibleDefinition } = definition;
  if ((allowedEndpoints ?? credentialsTag ?? storedSecrets) === undefined) return undefined;
  // Older releases cannot filter advertised URLs. The given endpoints were checked when the definition was saved.
  if (allowedEndpoints !== undefined) compatibleDefinition.onlyEndpoints = true;

  const nonexistentFilePath = secretsFolder === undefined ? PLACEHOLDER : `${secretsFolder}/${PLACEHOLDER}`;
  const hasSameFolderAndEndpoints =
    previous?.secretsFolder === secretsFolder && previous?.endpoints.join() === definition.endpoints?.join();
  const previousDefinition = hasSameFolderAndEndpoints ? previous : undefined;
  for (const credentialField of storedSecrets?.credentials?.fields ?? []) {
    if (credentialField === 'password')
      compatibleDefinition.auth = {
        user: definition.auth!.user,
        passwordFile: previousDefinition?.auth?.passwordFile ?? nonexistentFilePath,
      };
    else
      compatibleDefinition.tls = {
        ...compatibleDefinition.tls,
        [`${credentialField}File`]:
          previousDefinition?.tls?.[`${credentialField}File`] ?? nonexistentFilePath,
      };
  }
  const attachedPaths = (storedSecrets?.attachments ?? []).map(
    ({ name }) =>
      previousDefinition?.attach?.find((file) => file.split('/').at(-1) === name) ?? nonexistentFilePath,
  );
  if (attachedPaths.length > 0)
    compatibleDefinition.attach = [
      ...new Set([...attachedPaths, ...(compatibleDefinition.attach ?? [])]),
    ].slice(0, 50);
  return compatibleDefinition;
}
