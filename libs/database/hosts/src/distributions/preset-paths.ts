import path from 'node:path';

/** Absolute paths of files and folders, without the leading slash. */
export interface PresetPaths {
  /** The paths that identify the distribution. A host that has none of them runs another distribution. */
  readonly identifyingPaths: readonly string[];
  /** The paths that a host normally has. The backup warns if one is missing. */
  readonly expectedPaths: readonly string[];
  /** Optional paths, which are attached if they exist. */
  readonly optionalPaths: readonly string[];
  /**
   * Files that the API server is configured to read. They are required: without them it cannot start or
   * decrypt.
   */
  readonly apiServerFiles: readonly string[];
  /** Files and whole folders of configuration. The backup names what it cannot attach from them. */
  readonly configurationPaths?: readonly string[];
  /** What static pods mount as data. The backup names it, and does not attach it. */
  readonly dataPaths?: readonly string[];
}

export const KUBERNETES = 'etc/kubernetes';
export const KUBELET = 'var/lib/kubelet';
export const KUBELET_UNIT_PATHS = [
  'etc/systemd/system/kubelet.service',
  'etc/systemd/system/kubelet.service.d',
];

/** Converts an absolute path to an attachment name by removing the leading and trailing slashes. */
export function toAttachmentName(file: string): string {
  return path.posix.normalize(file).replace(/^\/+|\/+$/g, '');
}
