/**
 * Detects the etcd member and the API server of a control-plane host from its files and processes. Nothing
 * here changes a host.
 */

export { findApiServerCommand, parseApiServerSettings } from './kube-apiserver-settings.ts';
export {
  listUnreadableLines,
  parseEnvironmentFile,
  parseExportedVariables,
  updateEnvironmentFile,
  type Variables,
} from './environment-file.ts';
export {
  CONFIG_FILES,
  CONFIG_FOLDER,
  DRILL_REMINDER_MS,
  isHostOfSetup,
  findConfigFolder,
  readHostVariables,
  readOptionalFile,
} from './host-configuration.ts';
export { HostError } from './errors.ts';
export { findEtcdContainer } from './etcd-container.ts';
export { type EtcdTool, findTools, readInstalledVersion } from './etcd-tools.ts';
export { findApiServer, detectEtcdMember, listOtherEtcdMembers } from './detect-etcd-member.ts';
export { type HostFiles, resolveHostPath, existsOnHost, listHostFolder, readHostText } from './host-files.ts';
export { type HostMember, type HostTls } from './host-member.ts';
export { readKubeconfig } from './kubeconfig.ts';
export {
  findProcessesStartedFrom,
  describeProcessesStartedFrom,
  describeProcessesWithFilesOpen,
  listProcesses,
  readProcessName,
} from './processes.ts';
export {
  type AttachPreset,
  DISTRIBUTION_NAMES,
  type DistributionName,
  DISTRIBUTIONS,
  type HostKind,
  isAttachPreset,
  isHostKind,
  isPresetLocation,
} from './distributions/table.ts';
export { type Distribution, type OwnRestore } from './distributions/descriptor.ts';
export { findReachableAddress, type Handover, type HandoverStep } from './distributions/handover.ts';
export { type PresetPaths } from './distributions/preset-paths.ts';
export { hasUnresolvedExpansion } from './shell-commands.ts';
export { parsePods, type Pod, readManifest } from './static-pods.ts';
export { isControlPlanePod } from './etcd-pods.ts';
export { classifyMounts, HELD_MANIFESTS_FOLDER, isAtOrBelow, isLogOrSystemPath } from './pod-mounts.ts';
export { parseYaml } from './yaml.ts';
export { type ControlPlanePods, findControlPlanePods } from './control-plane-pods.ts';
export { getCaKeyFile } from './distributions/etcd-unit.ts';
export { findCertificatesFolder, requirePodPathsMounted } from './distributions/kubeadm.ts';
export { findEtcdServices } from './etcd-services.ts';
