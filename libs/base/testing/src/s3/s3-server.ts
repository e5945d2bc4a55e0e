import { hash } from 'node:crypto';
import { AwsClient } from 'aws4fetch';
import { ServerProcess } from '../server-process.ts';

/** S3 credentials, under the names of their environment variables. */
export type S3Keys = Readonly<Record<'AWS_ACCESS_KEY_ID' | 'AWS_SECRET_ACCESS_KEY', string>>;

/** An S3 server on 127.0.0.1. */
export class S3Server extends ServerProcess {
  readonly endpoint: string;
  /** The credentials of the root user, who has all permissions. */
  readonly credentials: S3Keys;

  protected constructor(name: string, port: number) {
    super(name);
    this.endpoint = `http://127.0.0.1:${port}`;
    this.credentials = { AWS_ACCESS_KEY_ID: `${name}-root`, AWS_SECRET_ACCESS_KEY: `${name}-root-secret` };
  }

  /** Creates a bucket. Object Lock also enables versioning. */
  async makeBucket(name: string, { objectLock: enableObjectLock = false } = {}): Promise<void> {
    const headers: Record<string, string> = enableObjectLock
      ? { 'x-amz-bucket-object-lock-enabled': 'true' }
      : {};
    await this.request('PUT', `/${name}`, undefined, headers);
  }

  /** Returns the store URL for a prefix in a bucket. */
  url(bucket: string, prefix = ''): string {
    return `s3://${bucket}/${prefix}?endpoint=${encodeURIComponent(this.endpoint)}`;
  }

  /** Sends a request as the root user and returns the body of the response. Rejects unless the status is 2xx. */
  async request(
    method: string,
    path: string,
    body: string | Uint8Array<ArrayBuffer> = '',
    headers: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const signingClient = new AwsClient({
      accessKeyId: this.credentials.AWS_ACCESS_KEY_ID,
      secretAccessKey: this.credentials.AWS_SECRET_ACCESS_KEY,
      service: 's3',
      region: 'us-east-1',
      retries: 0,
    });
    const response = await signingClient.fetch(this.endpoint + path, {
      method,
      headers: { ...headers, 'x-amz-content-sha256': hash('sha256', body) },
      body: body.length === 0 ? null : body,
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path} failed with status ${response.status}: ${text}`);
    return text;
  }

  /** Whether the server answers the root user. */
  protected async isServing(): Promise<boolean> {
    return this.request('GET', '/').then(
      () => true,
      () => false,
    );
  }
}
