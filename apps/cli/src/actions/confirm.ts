import { suggestCommand } from '@etcd-kloset/errors';
import {
  classifyIncidentId,
  isSameIncident,
  readOpenIncidents,
  type OpenIncident,
} from '@etcd-kloset/health';
import { type Cluster, confirmIncidents, KlosetStoreError } from '@etcd-kloset/kloset';
import { applySettlement, planSettlement, previewRetention } from '@etcd-kloset/retention';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import type { confirmOptions } from '../commands/confirm.ts';
import { requireUserConfirmation } from '../output/confirmation.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { formatPreview } from '../output/retention-preview.ts';
import { formatSettlementSteps } from '../output/policy-text.ts';
import { findOneCluster } from '../store/named-clusters.ts';
import { chooseKeyRole, type KeyPurpose } from '../store/open-keys-from-options.ts';
import { readPolicyVariables, readRetentionVariables } from '../store/policy-overrides.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

type ConfirmInvocation = Invocation<typeof confirmOptions>;

export const confirm: Action<typeof confirmOptions> = (invocation) =>
  withStore<ExitCode>(invocation, chooseKeyPurpose(invocation), async (store, ring) => {
    const { options, arguments: namedIds, environment, report, signal } = invocation;
    const { cluster, name } = await findOneCluster(store, ring, options.cluster);
    const read = (): ReturnType<typeof readOpenIncidents> =>
      readOpenIncidents(cluster, name, { now: new Date(), overrides: readPolicyVariables(environment) });
    const incidents = selectIncidents(await read(), namedIds, name);
    const ids = incidents.flatMap(({ id, effect }) => (effect === 'none' ? [] : id));
    const list = incidents.map(formatIncident).join('\n');
    const refused = incidents.filter(({ effect }) => effect === 'none');
    if (refused.length > 0 && (namedIds.length > 0 || ids.length === 0) && options.dryRun !== true) {
      report.explain(list);
      throw new KlosetStoreError(
        refused.some(({ needsOwner }) => needsOwner) ? 'key.needs-owner' : 'key.needs-keeper',
        `this key cannot confirm ${refused.map(({ id }) => id).join(', ')}`,
        { advice: 'Nothing was changed. Give the owner key with --key-file or --passphrase-file.' },
      );
    }

    const violationIds = incidents.flatMap(({ id, isViolation }) =>
      isViolation && ids.includes(id) ? id : [],
    );
    const settlement =
      violationIds.length === 0 ? undefined : await planSettlement(cluster, 'agree', violationIds);
    const record = async (handle: Cluster): Promise<void> => {
      if (settlement !== undefined)
        await applySettlement({ ...settlement, cluster: handle }, { signal, onWait: report.note });
      const otherIds = ids.filter((id) => !violationIds.includes(id));
      if (otherIds.length > 0) await confirmIncidents(handle, otherIds);
    };
    // A writer key releases nothing, and its credentials may not allow a preview.
    const preview =
      ids.length === 0 || ring.role === 'writer'
        ? undefined
        : await previewRetention(cluster, record, {
            overrides: readRetentionVariables(environment),
          });
    const plan = [
      list,
      `Plan for ${name}:`,
      `  confirm ${formatCountWithNoun(ids.length, 'incident')}`,
      ...(settlement === undefined ? [] : formatSettlementSteps(settlement)),
      preview === undefined ? '  this removes no snapshot' : formatPreview(preview),
    ].join('\n');

    const isConfirming = ids.length > 0 && options.dryRun !== true;
    if (isConfirming) {
      await requireConsent(invocation, plan, ids);
      await record(cluster);
    }
    const open = isConfirming ? (await read()).incidents : incidents;
    // A deletion can have grown since its id was printed.
    const grown = open.filter(
      ({ id, effect }) => isConfirming && effect !== 'none' && ids.some((each) => isSameIncident(each, id)),
    );
    for (const { id, message, effect, isViolation } of isConfirming ? open : [])
      if (effect === 'none' && isViolation !== true)
        report.note(`${id} holds its restore points until a stronger key confirms it`);
      else report.warn(`${id} is still open: ${message}`);
    if (isConfirming && ids.some((id) => id.startsWith('new-cluster/')))
      report.note('take a backup, so that `latest` refers to the new cluster');
    report.answer(
      {
        cluster: name,
        dryRun: options.dryRun === true,
        confirmed: isConfirming ? ids : [],
        preview: preview ?? null,
        open: open.map(({ id, message, effect }) => ({ id, message, effect })),
      },
      () => {
        if (isConfirming) return `confirmed ${formatCountWithNoun(ids.length, 'incident')}`;
        if (incidents.length > 0) return `${ids.length === 0 ? list : plan}\nnothing was changed`;
        return namedIds.length === 0 ? `${name} has no open incident` : 'already confirmed';
      },
    );
    return grown.length === 0 ? 0 : 1;
  });

/** A writer key cannot maintain a store, but it can end an alarm. */
function chooseKeyPurpose({ options, sourceOf }: ConfirmInvocation): KeyPurpose {
  return chooseKeyRole(options, sourceOf, 'keep') === 'writer' ? 'read' : 'keep';
}

function selectIncidents(
  { incidents, confirmedIds }: Awaited<ReturnType<typeof readOpenIncidents>>,
  namedIds: readonly string[],
  name: string,
): OpenIncident[] {
  if (namedIds.length === 0) return [...incidents];
  return [...new Set(namedIds)].flatMap((id): OpenIncident | [] => {
    const kind = classifyIncidentId(
      id,
      incidents.map((each) => each.id),
      confirmedIds,
    );
    if (kind === 'open') return incidents.find((each) => each.id === id)!;
    if (kind === 'earlier-count')
      return { id, message: 'The mass deletion, as far as its alert reported it.', effect: 'close' };
    if (kind === 'confirmed') return [];
    throw new CliError('confirm.not-open', `${name} has no open incident with the id ${id}`, {
      advice: 'Nothing was changed. Leave out the id to list the open incidents.',
    });
  });
}

function formatIncident({ id, message, effect, needsOwner }: OpenIncident): string {
  const key = needsOwner === true ? 'the owner key' : 'a maintenance key or the owner key';
  const limit = {
    close: [],
    silence: [`This key ends the alarm. The earlier restore points stay held until ${key} confirms it too.`],
    none: [`This key cannot close it. That needs ${key}.`],
  }[effect];
  return [id, message, ...limit].join('\n  ');
}

/** Nobody reads the list of an unattended command, so that command must name its incidents. */
async function requireConsent(
  invocation: ConfirmInvocation,
  plan: string,
  ids: readonly string[],
): Promise<void> {
  const { options, arguments: namedIds, report, ask } = invocation;
  if (namedIds.length > 0 || (ask !== undefined && options.yes !== true))
    return requireUserConfirmation(invocation, plan, 'confirm.not-agreed');
  report.explain(plan);
  throw new UsageError(
    'Without a question, a confirmation covers only the incidents that it names.',
    `Nothing was changed. Run \`${suggestCommand('confirm', ids, { yes: true })}\` with your other options.`,
  );
}
