import { type BurstDocument } from '@etcd-kloset/revert';
import { formatTime } from '../output/format.ts';
import { formatTable } from '../output/table.ts';

const COLUMNS = [{ title: 'TIME' }, { title: 'NAMESPACE' }, { title: 'TOOL' }, { title: 'CHANGE' }];

/** Each entry is one row of a table, with its command below it. */
export function formatBursts(bursts: readonly BurstDocument[]): string {
  if (bursts.length === 0) return '';
  const rows = bursts.map(({ time, namespaces, managers, summary }) => [
    formatTime(time),
    namespaces.length > 1 ? `${namespaces[0]!} +${namespaces.length - 1}` : (namespaces[0] ?? '-'),
    managers.join(',') || '-',
    summary,
  ]);
  const [header, ...lines] = formatTable(COLUMNS, rows).split('\n');
  return [header, ...bursts.flatMap(({ command }, index) => [lines[index], `  ${command}`])].join('\n');
}
