import {
  detectEtcdMember,
  type HostFiles,
  type DistributionName,
  isHostKind,
  existsOnHost,
} from '@etcd-kloset/hosts';
import { RecoverError } from '../errors.ts';
import { type HostContext } from '../host-context.ts';
import { type RecoverableMember } from './member-folders.ts';

/** The options that select a member, or override what was detected from the host's files. */
export interface MemberOptions {
  readonly distribution?: DistributionName | undefined;
  readonly member?: string | undefined;
  readonly name?: string | undefined;
  readonly initialAdvertisePeerUrls?: string | undefined;
  readonly dataDir?: string | undefined;
  readonly walDir?: string | undefined;
}

export const MICROK8S = '/var/snap/microk8s';

/** Explains why no member was found, if there is a likelier reason than that this is the wrong host. */
export async function explainMissingMember(
  hostFileSystem: HostFiles,
  { distribution, member }: MemberOptions,
): Promise<string | undefined> {
  const manualSteps =
    'stop it, make a data directory with `restore --data-dir`, move that into place, and start it again.';
  if (await existsOnHost(hostFileSystem, MICROK8S)) {
    return `This host runs MicroK8s, whose snap starts its datastore from a script that \`recover\` cannot control. If that datastore is etcd and not dqlite, ${manualSteps}`;
  }
  if (distribution === undefined && member === undefined) return undefined;
  return `No manifest or unit here starts etcd directly or with \`docker run\`. If a script or a container engine starts it, ${manualSteps}`;
}

/**
 * For each setting that detection can miss: the option that supplies it, and the question that asks for it.
 */
const MISSING_SETTING_PROMPTS = {
  name: { option: 'name', flag: '--name NAME', question: 'Name of the member on this host: ' },
  peerUrls: {
    option: 'initialAdvertisePeerUrls',
    flag: '--initial-advertise-peer-urls URL',
    question: 'Its peer URL, such as https://10.0.0.1:2380: ',
  },
  dataDir: { option: 'dataDir', flag: '--data-dir DIR', question: 'Its data directory: ' },
} as const;

/**
 * Returns the host's etcd member. If there is none, returns the locations that were searched.
 *
 * @throws RecoverError `recover.no-member` if a setting is missing; HostError
 */
export async function findMember(
  { hostFileSystem, report, ask }: HostContext,
  options: MemberOptions,
): Promise<RecoverableMember | { readonly searched: readonly string[] }> {
  const requestedDistribution = isHostKind(options.distribution) ? options.distribution : undefined;
  const {
    member,
    looked: searchedLocations,
    missing: missingSettings,
    warnings,
  } = await detectEtcdMember(hostFileSystem, {
    kind: requestedDistribution,
    member: options.member,
  });
  // Without a member, the only remark names the external etcd of this host's API server.
  warnings.forEach(member === undefined ? report.note : report.warn);
  if (member === undefined) return { searched: searchedLocations };
  // Command-line options override the detected values.
  const { name, initialAdvertisePeerUrls, dataDir, walDir } = options;
  const operatorGivenSettings = { name, initialAdvertisePeerUrls, dataDir };
  const questions = missingSettings
    .map((setting) => MISSING_SETTING_PROMPTS[setting])
    .filter(({ option }) => operatorGivenSettings[option] === undefined);
  for (const { option, question } of questions) {
    operatorGivenSettings[option] = (await ask?.(question))?.trim() || undefined;
  }
  const unansweredQuestions = questions.filter(({ option }) => operatorGivenSettings[option] === undefined);
  if (unansweredQuestions.length > 0) {
    throw new RecoverError(
      'recover.no-member',
      `some settings of this host's member cannot be read from ${member.configuredIn}`,
      { advice: `Add ${unansweredQuestions.map(({ flag }) => flag).join(' ')}.` },
    );
  }
  return {
    ...member,
    name: operatorGivenSettings.name ?? member.name!,
    peerUrls:
      operatorGivenSettings.initialAdvertisePeerUrls?.split(',').map((url) => url.trim()) ?? member.peerUrls,
    dataDir: operatorGivenSettings.dataDir ?? member.dataDir!,
    walDir: walDir ?? member.walDir,
  };
}
