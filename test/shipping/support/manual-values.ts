/* The Helm values that "Install on Kubernetes" prints. */
import { parse } from 'yaml';
import { text } from './repository.ts';

export interface ManualValues {
  readonly config: {
    readonly stores: Readonly<Record<string, Record<string, unknown>>>;
    readonly api: { readonly keys: Record<string, unknown>[]; readonly joinKeys: Record<string, unknown>[] };
    readonly webhooks: ({ readonly urlFile: string } & Record<string, unknown>)[];
  };
  readonly webhookSecrets: { readonly data: Readonly<Record<string, string>> };
}

/** Returns the values with examples in place of the keys that the shell inserts. */
export function readPrintedValues(): ManualValues {
  const [, values] = /<<END\n([^]*?)\nEND/.exec(text('docs/services/kubernetes.md'))!;
  const toExample = (command: string, offset: number): string =>
    command.includes('.hash') ? `sha256:${String(offset).padStart(64, '0')}` : 'age1example';
  return parse(values!.replaceAll(/\$\(.*?\)/g, toExample)) as ManualValues;
}
