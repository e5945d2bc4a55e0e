import { type Cluster } from '../api/clusters.ts';
import { escapeInvisibleCharacters } from './printable.ts';

/** The values of a cluster's labels on one line, without the labels that the controller adds for itself. */
export function summarizeLabels({ labels }: Cluster): string {
  const userLabels = Object.entries(labels).filter(([name]) => !name.startsWith('etcd-kloset.io/'));
  return escapeInvisibleCharacters(userLabels.map(([, value]) => value).join(' · '));
}

/** `team=shop, stage=test`. A value that could pass for several labels is quoted. */
export function formatLabels(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}=${/[,=]/.test(value) ? JSON.stringify(value) : value}`)
    .join(', ');
}
