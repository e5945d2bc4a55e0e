import { describeError } from '@etcd-kloset/errors';
import { PlatformError } from '../errors.ts';
import { type RegistryProblem } from './registry-types.ts';

export function definedInFileError(name: string): PlatformError {
  return new PlatformError(
    'cluster.in-configuration',
    `The cluster ${JSON.stringify(name)} is defined in the configuration file, so the API cannot change it.`,
    {
      advice:
        'Change it in the configuration file, which is reloaded automatically, or in the options of npm start.',
      context: { cluster: name },
    },
  );
}

export function clusterExistsError(name: string): PlatformError {
  return new PlatformError('cluster.exists', `There is a cluster ${JSON.stringify(name)} already.`, {
    advice: 'Change that one, or give this one another name.',
    context: { cluster: name },
  });
}

export function lookalikeNameError(name: string): PlatformError {
  return new PlatformError(
    'cluster.exists',
    `The name of an existing cluster looks like ${JSON.stringify(name)}, but uses different Unicode characters.`,
    {
      advice: 'Copy the exact name from GET /v1/clusters, or give the new cluster another name.',
      context: { cluster: name },
    },
  );
}

export function versionConflictError(name: string): PlatformError {
  return new PlatformError(
    'cluster.conflict',
    `The cluster ${JSON.stringify(name)} was changed by another request in the meantime.`,
    { advice: 'Read it again, and apply your change to the current version.', context: { cluster: name } },
  );
}

export function unknownClusterError(name: string): PlatformError {
  return new PlatformError('cluster.unknown', `There is no cluster ${JSON.stringify(name)}.`, {
    advice: 'Check its name.',
    context: { cluster: name },
  });
}

export function clusterInOtherStoreError(name: string, store: string): PlatformError {
  return new PlatformError(
    'cluster.other-store',
    `The cluster ${JSON.stringify(name)} is backed up to the store ${store}, and its store cannot be changed.`,
    {
      advice: 'To use another store, remove the cluster and register it again with that store.',
      context: { cluster: name, store },
    },
  );
}

export function unreachableStoreProblem(store: string, error: unknown): RegistryProblem {
  return {
    kind: 'unreachable',
    store,
    cluster: undefined,
    message: `The definitions in the store ${store} cannot be read, so their last known versions are used. ${describeError(error)}`,
  };
}

export function shadowedDefinitionProblem(cluster: string, store: string): RegistryProblem {
  return {
    kind: 'shadowed',
    store,
    cluster,
    message: `The store ${store} has a definition of ${JSON.stringify(cluster)}, which is also in the configuration file. The file takes precedence.`,
  };
}

export function duplicateProblem(cluster: string, store: string, first: string): RegistryProblem {
  return {
    kind: 'duplicate',
    store,
    cluster,
    message: `The stores ${first} and ${store} both have a definition of ${JSON.stringify(cluster)}. The one in ${first} is used.`,
  };
}

export function noSigningKeyError(name: string): PlatformError {
  return new PlatformError(
    'definitions.no-key',
    `The definition of ${JSON.stringify(name)} cannot be signed here, so workers would ignore it.`,
    {
      advice: 'Set definitions.signingKeyFile in the configuration of the API.',
      context: { cluster: name },
    },
  );
}

/** It is no error of the storage, because those make the workers wait and count as an outage of the whole store. */
export function refusedDefinitionError({ message, cluster }: RegistryProblem): PlatformError {
  return new PlatformError('cluster.unreadable', message, {
    advice: "Correct that object's permissions, its owner or its KMS key.",
    context: { cluster },
  });
}
