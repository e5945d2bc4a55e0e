import {
  findFirstKeyWithPrefix,
  toKeyDocument,
  type KeyEntry,
  parseKey,
  type KeyRange,
  formatKey,
  type KeyView,
  formatLeaseId,
  toListingItemDocument,
  listFolder,
} from '@etcd-kloset/inspect';
import { type Action } from '../commands/command.ts';
import { type lsOptions } from '../commands/ls.ts';
import { formatBytes, formatCount } from '../output/format.ts';
import { withSnapshotView } from '../store/with-snapshot-view.ts';

export const ls: Action<typeof lsOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const [reference, prefixArgument] = invocation.arguments as [string, string | undefined];
  return withSnapshotView(invocation, reference, async (view) => {
    const keyRange: KeyRange = { prefix: await resolvePrefix(view, prefixArgument, options.prefix), signal };
    const isLongFormat = options.long === true;
    const printedItemCount =
      options.recursive === true
        ? await report.printList(view.entries(keyRange), {
            toDocument: toKeyDocument,
            formatLine: isLongFormat
              ? (entry) => `${formatSizeColumn(entry.valueSize)}${formatLongColumns(entry)}`
              : ({ latin1Key }) => formatKey(latin1Key),
            ...(isLongFormat && { head: `    SIZE${LONG_TITLES}` }),
          })
        : await report.printList(listFolder(view, keyRange), {
            toDocument: toListingItemDocument,
            formatLine: (level) =>
              `${formatCount(level.keys).padStart(9)}  ${formatSizeColumn(level.bytes)}` +
              (isLongFormat
                ? formatLongColumns(level.entry, level.latin1Key)
                : `  ${formatKey(level.latin1Key)}`),
            head: `     KEYS      SIZE${isLongFormat ? LONG_TITLES : '  KEY'}`,
          });
    if (printedItemCount === 0)
      report.note(
        `there are no keys${prefixArgument === undefined ? '' : ` under ${prefixArgument}`} in ${view.title}`,
      );
    return 0;
  });
};

/**
 * Resolves a PREFIX argument. `/registry/pods` means the folder `/registry/pods/` if it has keys, and
 * otherwise a plain prefix.
 */
export async function resolvePrefix(
  view: KeyView,
  prefixArgument: string | undefined,
  isPrefix = false,
): Promise<Uint8Array | undefined> {
  if (prefixArgument === undefined) return undefined;
  const prefix = parseKey(prefixArgument);
  if (isPrefix) return prefix;
  const prefixWithSlash = Buffer.concat([prefix, Buffer.from('/')]);
  return (await findFirstKeyWithPrefix(view, prefixWithSlash)) === undefined ? prefix : prefixWithSlash;
}

// The columns have fixed widths, because the listing is streamed.

const LONG_TITLES = '     REVISION  VERSION  LEASE             KEY';

/** @param latin1 the key to display, which for a folder is its prefix */
function formatLongColumns(entry: KeyEntry | undefined, latin1 = entry?.latin1Key ?? ''): string {
  const { modRevision = '-', version = '-', lease = 0n } = entry ?? {};
  const revisionAndVersionColumns = `${String(modRevision).padStart(11)}  ${String(version).padStart(7)}`;
  return `  ${revisionAndVersionColumns}  ${(formatLeaseId(lease) ?? '-').padEnd(16)}  ${formatKey(latin1)}`;
}

function formatSizeColumn(bytes: number): string {
  return formatBytes(bytes).padStart(8);
}
