import { type BurstDocument } from '@etcd-kloset/revert';
import { formatTime } from '../output/format.ts';
import { formatTable } from '../output/table.ts';

const COLUMNS = [{ title: 'TIME' }, { title: 'NAMESPACE' }, { title: 'TOOL' }, { title: 'CHANGE' }];

/** Formats the list of changes as a table. Each row is followed by the command that reverts that change. */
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
