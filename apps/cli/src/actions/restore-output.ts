import { toTextOrBase64Field, formatKey, decodeLatin1 } from '@etcd-kloset/inspect';
import { type RestorePlan, toUncertaintyFields } from '@etcd-kloset/restore-plan';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { formatCount, formatCountWithNoun } from '../output/format.ts';
import { toLossDocument } from '../output/snapshot-json.ts';

export function toRestorePointDocument({ snapshot, time, at, verification, newerWrite }: RestorePlan) {
  return {
    time: time?.toISOString() ?? null,
    ...toUncertaintyFields(at),
    verification: verification.status,
    verifiedUpTo: verification.verifiedUpTo ?? null,
    lost: snapshot.loss === undefined ? null : toLossDocument(snapshot.loss),
    newerChanges:
      newerWrite === undefined
        ? null
        : { revision: newerWrite.revision, time: newerWrite.time.toISOString() },
  };
}

/** Returns the extra `--json` fields of a restore that was limited to a prefix. */
export function toPrefixDocument({ keySubset }: OpenedSnapshot): {
  prefix?: string;
  prefixBase64?: string;
  keys?: number;
} {
  return keySubset === undefined
    ? {}
    : { ...toTextOrBase64Field('prefix', keySubset.prefix), keys: keySubset.keys };
}

/**
 * Describes a restore that was limited to a prefix. The members' hash covers all keys, so a subset is
 * verified only by its row checksums.
 */
export function formatPrefixSummary({ keySubset, summary }: OpenedSnapshot): string | undefined {
  if (keySubset === undefined) return undefined;
  const subsetText = `${formatCount(keySubset.keys)} under ${formatKey(decodeLatin1(keySubset.prefix))}`;
  return `${subsetText}; all ${formatCount(summary.rows.total)} rows match their backed-up checksums`;
}

export function formatAttachmentCount(
  files: readonly string[],
  folder: string | undefined,
): string | undefined {
  return folder === undefined ? undefined : `${formatCountWithNoun(files.length, 'file')} in ${folder}`;
}
