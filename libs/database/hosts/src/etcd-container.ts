import { type EtcdSettings, parseCommandSettings } from './etcd-settings.ts';
import { findEtcdCommand } from './find-etcd-command.ts';
import { parsePods, resolveCommandLine } from './static-pods.ts';

export interface EtcdContainer {
  readonly name: string;
  readonly settings: EtcdSettings;
}

/**
 * Finds the container of a pod that runs an etcd member, and reads its flags and variables. If a script inside the image starts
 * etcd, the container must be named `etcd`.
 */
export function findEtcdContainer(pod: unknown): EtcdContainer | undefined {
  const containers = parsePods([pod]).flatMap((each) => each.containers);
  for (const container of containers) {
    const command = findEtcdCommand(resolveCommandLine(container, 'etcd'), container.variables);
    if (command !== undefined) return { name: container.name, settings: parseCommandSettings(command) };
  }
  const containerNamedEtcd = containers.find(({ name }) => name === 'etcd');
  return (
    containerNamedEtcd && {
      name: containerNamedEtcd.name,
      settings: parseCommandSettings({ ...containerNamedEtcd, args: containerNamedEtcd.words }),
    }
  );
}
