import { type Handover, type HandoverRequest, type HandoverStep } from './handover.ts';

const WORKSTATION = 'where talosctl works';

/**
 * Talos has no shell, so the snapshot is uploaded from a workstation to a node that is waiting to be
 * bootstrapped.
 */
export function buildTalosProcedure({ snapshot, nodes = [] }: HandoverRequest): Handover {
  const { id, time } = snapshot;
  const [firstNode = 'ONE_NODE'] = nodes;
  const snapshotFileName = `etcd-kloset-${time.slice(0, 19).replaceAll(':', '-')}-${id}.db`;
  return {
    folder: '.',
    file: snapshotFileName,
    needs: [
      { path: '~/.talos/config', what: 'the configuration of talosctl, with a certificate for this cluster' },
    ],
    commands: [
      ...buildTalosPreparationSteps(nodes),
      {
        title: 'Restore the snapshot',
        on: 'elsewhere',
        where: WORKSTATION,
        command: `talosctl -n ${firstNode} bootstrap --recover-from=./${snapshotFileName}`,
        why: 'Run this for one control-plane node only. The others join it automatically.',
      },
    ],
    withoutBackup: [
      ...buildTalosPreparationSteps(nodes),
      {
        title: 'Recover from the newest copy',
        on: 'elsewhere',
        where: WORKSTATION,
        command: `talosctl -n ${firstNode} bootstrap --recover-from=./NODE.db --recover-skip-hash-check`,
        why: 'Use the newest of the copied databases. Unlike a snapshot, it has no trailing checksum.',
      },
    ],
    source: 'Talos documentation: Disaster Recovery',
  };
}

function buildTalosPreparationSteps(nodes: readonly string[]): HandoverStep[] {
  const buildCommandForEachNode = (command: (node: string) => string): string =>
    (nodes.length === 0 ? ['NODE'] : nodes).map(command).join('\n');
  return [
    {
      title: 'Copy the database of each node',
      on: 'elsewhere',
      where: WORKSTATION,
      command: buildCommandForEachNode(
        (node) => `talosctl -n ${node} read /var/lib/etcd/member/snap/db > ${node}.db`,
      ),
      why: 'Do this for each control-plane node. The next step wipes its data, so this will be the only copy.',
    },
    {
      title: "Wipe etcd's data on the nodes",
      on: 'elsewhere',
      where: WORKSTATION,
      command: buildCommandForEachNode(
        (node) => `talosctl -n ${node} reset --graceful=false --reboot --system-labels-to-wipe=EPHEMERAL`,
      ),
      why: 'Do this for each control-plane node after its copy is complete. The node keeps its configuration.',
    },
    {
      title: 'Wait until the nodes are ready',
      on: 'elsewhere',
      where: WORKSTATION,
      command: buildCommandForEachNode((node) => `talosctl -n ${node} service etcd`),
      why: "Continue when each node reports 'Preparing'.",
    },
  ];
}
