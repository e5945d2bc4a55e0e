import { isKlosetError } from '@etcd-kloset/errors';
import { type ControllerConfig, EndpointFilter, parseEndpoint } from '@etcd-kloset/platform';
import { formatWithAdvice } from '../errors.ts';
import { TargetProblem } from '../target-problem.ts';
import { type ResourceLocation } from './namespace-rules.ts';

/** The address patterns that a namespace may use: its own Services, and the patterns of its rule. */
export function listAllowedEndpointPatterns(
  { clusters, clusterDomain }: Pick<ControllerConfig, 'clusters' | 'clusterDomain'>,
  rule: Pick<ControllerConfig['rules'][number], 'allowedEndpoints'>,
  { management, namespace }: ResourceLocation,
): string[] {
  // A namespace in a remote cluster gets no default Service patterns. The backup services resolve Service names in
  // their own cluster, where a namespace of the same name may belong to another team.
  const isRemoteManagementCluster =
    management !== undefined && clusters?.[management]?.kubeconfigFile !== undefined;
  return [
    ...(isRemoteManagementCluster ? [] : [`*.${namespace}.svc`, `*.${namespace}.svc.${clusterDomain}`]),
    ...rule.allowedEndpoints.map((pattern) => pattern.replaceAll('{namespace}', namespace)),
  ];
}

/** @throws TargetProblem `NotAllowed`, `Invalid` */
export function requireAllowedEndpoints(endpoints: readonly string[], patterns: readonly string[]): void {
  const filter = new EndpointFilter(patterns);
  const refusedEndpoint = endpoints.find((endpoint) => !filter.allows(parseTargetEndpoint(endpoint)));
  if (refusedEndpoint === undefined) return;
  const allowedText = patterns.length === 0 ? 'no address' : `only ${patterns.join(', ')}`;
  throw new TargetProblem(
    'NotAllowed',
    `The endpoint ${refusedEndpoint} is not allowed: this namespace may use ${allowedText}. An administrator can extend allowedEndpoints in controller.rules.`,
  );
}

function parseTargetEndpoint(endpoint: string): ReturnType<typeof parseEndpoint> {
  try {
    return parseEndpoint(endpoint);
  } catch (error) {
    throw isKlosetError(error) ? new TargetProblem('Invalid', formatWithAdvice(error)) : error;
  }
}
