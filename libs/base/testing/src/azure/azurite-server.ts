import { createHmac } from 'node:crypto';
import { type CertificateFiles } from '../etcd/certificates.ts';
import { reserveFreePorts } from '../free-ports.ts';
import { ServerProcess } from '../server-process.ts';

/** Azurite's built-in account. Its key is the same everywhere and is not a secret. */
const ACCOUNT = 'devstoreaccount1';
const KEY = 'Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==';

/**
 * Runs Azurite, Microsoft's Azure Blob Storage emulator, on 127.0.0.1. It keeps everything in memory,
 * verifies signatures and supports access tiers. It has no versions or immutability policies, and rehydration
 * completes immediately.
 */
export class AzuriteServer extends ServerProcess {
  /** The URL of the account's blob service. */
  readonly endpoint: string;
  readonly credentials = { AZURE_STORAGE_ACCOUNT: ACCOUNT, AZURE_STORAGE_KEY: KEY } as const;

  private constructor(origin: string) {
    super('azurite');
    this.endpoint = `${origin}/${ACCOUNT}`;
  }

  /**
   * Starts the server and waits until it responds.
   * @param program The result of `requireAzurite`.
   * @param tls Serves TLS with this certificate and accepts Entra ID tokens, of which Azurite validates
   * everything but the signature.
   */
  static async start(program: string, tls?: CertificateFiles): Promise<AzuriteServer> {
    const port = (await reserveFreePorts(1))[0]!;
    const origin = `http${tls === undefined ? '' : 's'}://127.0.0.1:${port}`;
    const server = new AzuriteServer(origin);
    await server.launch(
      program,
      [
        // By default, Azurite reports every start to Microsoft.
        '--disableTelemetry',
        ...['--inMemoryPersistence', '--silent', '--skipApiVersionCheck'],
        ...['--blobHost', '127.0.0.1', '--blobPort', String(port)],
        ...(tls === undefined ? [] : ['--cert', tls.cert, '--key', tls.key, '--oauth', 'basic']),
      ],
      // Any response means that the server is up, and so does an error about the test certificate.
      () =>
        fetch(server.endpoint).then(
          () => true,
          (error: unknown) =>
            /CERT|SIGNATURE/.test(String((error as { cause?: { code?: string } }).cause?.code)),
        ),
    );
    return server;
  }

  async makeContainer(name: string): Promise<void> {
    const headers = { 'x-ms-date': new Date().toUTCString(), 'x-ms-version': '2024-11-04' };
    const stringToSign = [
      `PUT${'\n'.repeat(12)}x-ms-date:${headers['x-ms-date']}`,
      `x-ms-version:${headers['x-ms-version']}`,
      `/${ACCOUNT}/${ACCOUNT}/${name}`,
      'restype:container',
    ].join('\n');
    const signature = createHmac('sha256', Buffer.from(KEY, 'base64')).update(stringToSign).digest('base64');
    const { status } = await fetch(`${this.endpoint}/${name}?restype=container`, {
      method: 'PUT',
      headers: { ...headers, authorization: `SharedKey ${ACCOUNT}:${signature}` },
    });
    if (status !== 201) throw new Error(`could not create the container ${name}: status ${status}`);
  }

  /** Returns the store URL for a prefix in a container. */
  url(container: string, prefix = ''): string {
    return `azblob://${container}/${prefix}?endpoint=${encodeURIComponent(this.endpoint)}`;
  }
}
