import path from 'node:path';
import { type HostFiles, readHostText } from './host-files.ts';
import { getField, asList, parseYaml, asString } from './yaml.ts';

/** A server and the client certificate for it, in PEM. */
interface KubeCredentials {
  readonly clusterName: string;
  readonly server: string;
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/**
 * Reads the current context of a kubeconfig on the host.
 *
 * @returns undefined if the file is missing or does not authenticate with a client certificate
 * @throws HostError `host.unreadable`, `host.malformed`
 */
export async function readKubeconfig(files: HostFiles, file: string): Promise<KubeCredentials | undefined> {
  const text = await readHostText(files, file);
  if (text === undefined) return undefined;
  const [config] = parseYaml(text, file);
  const findNamedEntry = (kind: string, name: unknown): unknown =>
    getField(
      asList(getField(config, `${kind}s`)).find((entry) => getField(entry, 'name') === name),
      kind,
    );
  const readPem = async (entry: unknown, field: string): Promise<string | undefined> => {
    const embeddedData = asString(getField(entry, `${field}-data`));
    if (embeddedData !== undefined) return Buffer.from(embeddedData, 'base64').toString();
    const referencedFile = asString(getField(entry, field));
    return (
      referencedFile && readHostText(files, path.posix.resolve(path.posix.dirname(file), referencedFile))
    );
  };
  const context = findNamedEntry('context', getField(config, 'current-context'));
  const [cluster, user] = ['cluster', 'user'].map((kind) => findNamedEntry(kind, getField(context, kind)));
  const server = asString(getField(cluster, 'server'));
  const ca = await readPem(cluster, 'certificate-authority');
  const cert = await readPem(user, 'client-certificate');
  const key = await readPem(user, 'client-key');
  const clusterName = asString(getField(context, 'cluster')) ?? '';
  return server && ca && cert && key ? { clusterName, server, ca, cert, key } : undefined;
}
