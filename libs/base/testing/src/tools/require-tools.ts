import { run } from '../run.ts';
import { isToolOnPath, provideTool, type ProgressLogger } from './provide-tool.ts';
import { type ToolName } from './tool-table.ts';

/** The minor versions that the project is tested against. */
export const ETCD_VERSIONS = ['3.4', '3.5', '3.6', '3.7'] as const;
export type EtcdVersion = (typeof ETCD_VERSIONS)[number];

/**
 * Lists the etcd versions for a suite that depends on the version. This is normally only 3.5. `npm run
 * test:compat` uses every version from `oldest` on.
 */
export function testedEtcdVersions(oldest: EtcdVersion = '3.4'): readonly EtcdVersion[] {
  const { isCompat: isCompatibilityRun } = globalThis as { isCompat?: boolean };
  return isCompatibilityRun === true ? ETCD_VERSIONS.slice(ETCD_VERSIONS.indexOf(oldest)) : ['3.5'];
}

/** Programs of one etcd release, as absolute paths. */
export interface EtcdTools {
  readonly minor: EtcdVersion;
  /** The server's full version, such as 3.5.16. */
  readonly version: string;
  readonly etcd: string;
  readonly etcdctl: string;
  /** Absent in 3.4, whose etcdctl has `snapshot restore` and `snapshot status` itself. */
  readonly etcdutl: string | undefined;
  /** Where they come from, in a few words. */
  readonly origin: string;
}

const asked = new Map<EtcdVersion, Promise<EtcdTools>>();

/**
 * Returns the programs of the newest known etcd release of a minor version, and fetches them if necessary.
 * Rejects with `ToolUnavailableError` if they are unavailable.
 */
export function requireEtcd(minor: EtcdVersion = '3.5', log?: ProgressLogger): Promise<EtcdTools> {
  const etcdToolsPromise = asked.get(minor) ?? provideEtcdTools(minor, log);
  asked.set(minor, etcdToolsPromise);
  return etcdToolsPromise;
}

/** Returns any supported etcd that is on PATH, and otherwise fetches the default version. Rejects like {@link requireEtcd}. */
export async function requireAnyEtcd(log?: ProgressLogger): Promise<EtcdTools> {
  for (const minor of ETCD_VERSIONS.toReversed())
    if (await isToolOnPath(`etcd-${minor}`)) return requireEtcd(minor, log);
  return requireEtcd('3.5', log);
}

/**
 * Creates a function that returns the path of a tool's first program. It rejects like {@link requireEtcd}.
 */
function createProgramPathResolver(tool: ToolName): (log?: ProgressLogger) => Promise<string> {
  return async (log) => Object.values((await provideTool(tool, log)).programs)[0]!;
}

export const requireAzurite = createProgramPathResolver('azurite');
export const requireCeph = createProgramPathResolver('ceph');
export const requireChromium = createProgramPathResolver('chromium');
export const requireKubeApiserver = createProgramPathResolver('kube-apiserver');
export const requireKubeControllerManager = createProgramPathResolver('kube-controller-manager');
export const requireMinio = createProgramPathResolver('minio');
export const requireMoto = createProgramPathResolver('moto');
export const requireRclone = createProgramPathResolver('rclone');
export const requireRedis = createProgramPathResolver('redis');
export const requireRestic = createProgramPathResolver('restic');
export const requireSchemathesis = createProgramPathResolver('schemathesis');
export const requireSeaweedfs = createProgramPathResolver('seaweedfs');
export const requireSshd = createProgramPathResolver('sshd');
/** A Python with the packages that `docs/store-format.py` needs. */
export const requireStoreFormatPython = createProgramPathResolver('store-format');
export const requireTinyproxy = createProgramPathResolver('tinyproxy');
export const requireVersitygw = createProgramPathResolver('versitygw');

/**
 * Returns the paths of age and age-keygen, for testing that key files are compatible with them. Rejects like
 * {@link requireEtcd}.
 */
export async function requireAge(log?: ProgressLogger): Promise<{ age: string; keygen: string }> {
  const { programs } = await provideTool('age', log);
  return { age: programs['age']!, keygen: programs['age-keygen']! };
}

async function provideEtcdTools(minor: EtcdVersion, log: ProgressLogger | undefined): Promise<EtcdTools> {
  const { programs, origin } = await provideTool(`etcd-${minor}`, log);
  const etcdPath = programs['etcd']!;
  const { stdout } = await run(etcdPath, ['--version']);
  const version = /etcd Version: (\S+)/.exec(stdout)?.[1];
  if (version === undefined) throw new Error(`${etcdPath} did not print its version: ${stdout}`);
  return {
    minor,
    version,
    etcd: etcdPath,
    etcdctl: programs['etcdctl']!,
    etcdutl: programs['etcdutl'],
    origin,
  };
}
