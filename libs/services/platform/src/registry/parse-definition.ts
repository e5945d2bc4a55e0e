import path from 'node:path';
import { EndpointFilter, parseEndpoint } from '@etcd-kloset/etcd';
import * as z from 'zod';
import {
  type ClusterDefinition,
  findMissingEndpointsMessage,
  NEEDS_PROOF,
} from '../config/cluster-definition.ts';
import {
  type ClusterRequest,
  clusterRequestSchema,
  type EditableDefinition,
  editableDefinitionSchema,
  type StoredDefinition,
  storedDefinitionSchema,
} from '../config/definition-schema.ts';
import { isCanonicalRelativePath } from '../config/file-paths.ts';
import { pickFields } from '../config/schema-fields.ts';
import { PlatformError, formatProblem } from '../errors.ts';
import { type Finding, toFindings } from '../config/problems/validation-messages.ts';
import { type JsonSchema, listAllowedKeysAtPath, formatPath } from '../config/json-schema.ts';
import { type Author } from './registry-types.ts';

/**
 * Validates a stored definition against the schema, and against the restrictions on authors who do not
 * control the services' hosts.
 *
 * @throws PlatformError `cluster.invalid`
 */
export function parseDefinition(input: unknown, author: Author = {}): ClusterDefinition {
  return parseDefinitionWithSchema(storedDefinitionSchema, input, author);
}

/**
 * Validates an API request as `parseDefinition` validates a stored definition. The result omits the request's
 * credentials and attachments.
 */
export function parseDefinitionFromRequest(request: ClusterRequest, author: Author = {}): ClusterDefinition {
  return parseDefinitionWithSchema(clusterRequestSchema, request, author);
}

function parseDefinitionWithSchema(
  schema: z.ZodType<StoredDefinition>,
  input: unknown,
  author: Author,
): ClusterDefinition {
  const parseResult = schema.safeParse(input);
  const findings = parseResult.success
    ? findRuleViolations(parseResult.data, author)
    : toFindings(parseResult.error.issues, input, (at) =>
        listAllowedKeysAtPath(getClusterRequestJsonSchema(), at),
      );
  if (!parseResult.success || findings.length > 0) throw invalidDefinitionError(findings);
  const { data } = parseResult;
  const message = findMissingEndpointsMessage(data);
  if (message !== undefined) throw invalidDefinitionError([{ path: ['endpoints'], message }]);
  return { ...pickFields(storedDefinitionSchema, data), origin: 'store' };
}

/**
 * Converts a definition back into a request that can be edited and saved. Saving it keeps the stored
 * credentials.
 */
export function toEditableDefinition(cluster: ClusterDefinition): EditableDefinition {
  return pickFields(editableDefinitionSchema, cluster);
}

function findRuleViolations(
  {
    endpoints,
    allowedEndpoints,
    portForward,
    tls,
    auth,
    proof,
    fullEverySeconds,
    attach = [],
    storedSecrets,
  }: StoredDefinition,
  { secretsFolder, clusters }: Author,
): Finding[] {
  const findings: Finding[] = [];
  const allowedEndpointFilter = allowedEndpoints && new EndpointFilter(allowedEndpoints);
  // With `portForward`, the patterns were those of the API server.
  for (const [index, endpoint] of (portForward === undefined ? endpoints : []).entries()) {
    if (allowedEndpointFilter?.allows(parseEndpoint(endpoint)) === false)
      findings.push({ path: ['endpoints', index], message: 'matches no pattern of allowedEndpoints.' });
  }
  const fieldPathsAndFiles: [Finding['path'], string | undefined][] = [
    [['tls', 'caFile'], tls?.caFile],
    [['tls', 'certFile'], tls?.certFile],
    [['tls', 'keyFile'], tls?.keyFile],
    [['auth', 'passwordFile'], auth?.passwordFile],
    ...attach.map((file, index): (typeof fieldPathsAndFiles)[number] => [['attach', index], file]),
  ];
  for (const [fieldPath, file] of fieldPathsAndFiles) {
    if (file === undefined) continue;
    if (secretsFolder === undefined && clusters !== undefined) {
      findings.push({
        path: fieldPath,
        message:
          'names a file, but your key is limited by labels and has no secretsFolder. Send the content in credentials or attachments, or ask for a secretsFolder.',
      });
    } else if (!isCanonicalRelativePath(file)) {
      findings.push({
        path: fieldPath,
        message: 'is not the name of a file below secrets.folder, relative to it and without "..".',
      });
    } else if (secretsFolder !== undefined && !file.startsWith(`${secretsFolder}/`)) {
      findings.push({
        path: fieldPath,
        message: `is not in ${secretsFolder}/, the secrets folder of the API key that registers the cluster.`,
      });
    }
  }
  if (tls !== undefined && (tls.certFile === undefined) !== (tls.keyFile === undefined)) {
    findings.push({ path: ['tls'], message: 'needs both certFile and keyFile, or neither.' });
  }
  const attachmentNames = [
    ...attach.map((file) => path.posix.basename(file)),
    ...(storedSecrets?.attachments ?? []).map(({ name }) => name),
  ];
  if (new Set(attachmentNames).size < attachmentNames.length)
    findings.push({ path: ['attach'], message: 'has two files with the same name.' });
  if (fullEverySeconds !== undefined && proof !== 'all')
    findings.push({ path: ['fullEverySeconds'], message: NEEDS_PROOF });
  return findings;
}

export function invalidDefinitionError(findings: readonly Finding[]): PlatformError {
  const problems = findings.map(({ path: fieldPath, message }) => ({ path: formatPath(fieldPath), message }));
  return new PlatformError(
    'cluster.invalid',
    ['The cluster definition is invalid:', ...problems.map((each) => `  ${formatProblem(each)}`)].join('\n'),
    { advice: 'Correct it. docs/reference/configuration.md explains every key.', problems },
  );
}

let cachedSchema: JsonSchema | undefined;
function getClusterRequestJsonSchema(): JsonSchema {
  return (cachedSchema ??= z.toJSONSchema(clusterRequestSchema, { io: 'input' }) as JsonSchema);
}
