/* The advice of a recovery during and after an intrusion. It never leads back to the old hosts or the old store. */
import { formatNameList, suggestCommand } from '@etcd-kloset/errors';
import { isHostKind } from '@etcd-kloset/hosts';
import { type Check } from '../check-result.ts';
import { type Diagnosis, type Finding, formatSteps } from '../diagnosis/diagnosis.ts';
import { RecoverError } from '../errors.ts';
import { type Session } from './session.ts';

/** Whether the old hosts and the store's keys must be distrusted. */
export function isAfterIntrusion(
  { asOf }: { readonly asOf?: string | undefined },
  diagnosis: Diagnosis = [],
): boolean {
  return asOf !== undefined || diagnosis.some(({ problem }) => problem === 'intrusion');
}

export function describeIntrusion(
  { options, repeatedOptions, storeOptions }: Session,
  alarms: readonly string[],
): Finding {
  const {
    store,
    api,
    apiKeyFile,
    storeId,
    cluster,
    keyFile,
    keyCommand,
    passphraseFile,
    sshProgram,
    distribution,
  } = repeatedOptions;
  const command = suggestCommand('recover', [], {
    // A distribution without a shell, such as Talos, has no hosts to name.
    ...((options.distribution === undefined || isHostKind(options.distribution)) && {
      ssh: 'BLANK_HOSTS',
      dropOtherMembers: true,
    }),
    asOf: 'TIME',
    store,
    api,
    apiKeyFile,
    storeId,
    cluster,
    keyFile,
    keyCommand,
    passphraseFile,
    sshProgram,
    distribution,
  });
  const summary =
    storeOptions.asOf === undefined
      ? "An intrusion alarm is open, so the newest backups and the hosts' data may be forged."
      : 'An intrusion alarm was already open at the time of --as-of, so these backups may be forged.';
  return {
    problem: 'intrusion',
    detail: [summary, ...alarms].join(' '),
    remedy: 'investigate',
    steps: [
      {
        action: `Revoke the hosts' access key, and power the hosts off. Follow "After an intrusion" in the manual`,
      },
      { action: 'Recover onto blank hosts, with a TIME before the intruder first had access', command },
      { action: 'Only if your own team caused the alarm, close it as `etcd-kloset status` advises' },
    ],
  };
}

export function refuseRecovery({ detail, steps }: Finding): RecoverError {
  return new RecoverError(
    'recover.not-agreed',
    `--yes alone does not restore what may be forged. ${detail}`,
    {
      advice: [
        'Nothing was changed.',
        ...formatSteps(steps),
        'To recover nevertheless, add --accept-data-loss.',
      ].join('\n'),
    },
  );
}

/** These steps replace those that rejoin the old hosts, protect the new ones, or undo the recovery. */
export function listStepsAfterIntrusion(oldMembers: readonly string[], hasNodes: boolean): string[] {
  const names = formatNameList(oldMembers);
  return [
    ...(oldMembers.length === 0
      ? []
      : [`Keep ${names} off and out of the load balancer. An intruder may control the old hosts.`]),
    ...(oldMembers.length > 0 && hasNodes
      ? [`Remove their nodes: kubectl delete node ${oldMembers.join(' ')}`]
      : []),
    'Replace all Secrets and certificate authorities before you open the cluster to the network. An intruder could read them.',
    'Do not back up to this store, because its keys may be stolen. Move to a clean store with new keys, as in step 4 of "After an intrusion" in the manual.',
  ];
}

/** The warning about the nodes that were left out would advise rejoining them. */
export function withoutRejoinAdvice(checks: readonly Check[]): Check[] {
  return checks.map((check) =>
    check.name === 'nodes' && check.status === 'warning'
      ? { name: check.name, status: check.status, detail: check.detail }
      : check,
  );
}
