/* The Helm values that the chapters for a fleet write and extend. */
import { parse } from 'yaml';
import { text } from './repository.ts';

interface ManualValues {
  readonly config: {
    readonly api?: { readonly keys: Record<string, unknown>[] };
    readonly webhooks: ({ readonly urlFile: string } & Record<string, unknown>)[];
  };
  readonly webhookSecrets: { readonly data: Readonly<Record<string, string>> };
}

/** The values file of the first installation. */
export function readFirstValues(): ManualValues {
  return parse(/<<'END'\n([^]*?)\nEND/.exec(text('docs/services/kubernetes.md'))![1]!) as ManualValues;
}

/** Adds the entries of a page's YAML block to the values, as the page asks its reader to. */
export function addValues(values: ManualValues, page: string): ManualValues {
  const { config, webhookSecrets } = parse(/```yaml\n([^]*?)```/.exec(text(page))![1]!) as ManualValues;
  return {
    ...values,
    config: { ...values.config, ...config, webhooks: [...values.config.webhooks, ...config.webhooks] },
    webhookSecrets: { data: { ...values.webhookSecrets.data, ...webhookSecrets.data } },
  };
}
