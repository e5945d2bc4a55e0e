import { type Cluster } from '../api/clusters.ts';
import { escapeInvisibleCharacters } from './printable.ts';

/** The values of a cluster's labels on one line, without the labels that the controller adds for itself. */
export function summarizeLabels({ labels }: Cluster): string {
  const userLabels = Object.entries(labels).filter(([name]) => !name.startsWith('etcd-kloset.io/'));
  return escapeInvisibleCharacters(userLabels.map(([, value]) => value).join(' · '));
}

/** `team=shop, stage=test`. */
export function formatLabels(labels: Readonly<Record<string, string>>, separator = ', '): string {
  return Object.entries(labels)
    .map((pair) => pair.join('='))
    .join(separator);
}
