import { createHash, getFips } from 'node:crypto';
import { AnonymousCredential, ContainerClient, newPipeline } from '@azure/storage-blob';
import {
  createBoundedRequestRunner,
  type HttpLimits,
  LIMITS,
  type Request,
  type ServerClock,
} from '../http/request-limits.ts';
import { type AzblobAddress } from './azblob-address.ts';
import { translateAzureError, describeLocation } from './azblob-error.ts';
import { type AzureCredentials } from './credentials.ts';
import { createTransport } from './http-transport.ts';

/** The client and shared state for one container. */
export interface AzblobConnection {
  readonly container: ContainerClient;
  readonly address: AzblobAddress;
  /**
   * The page size of listings. Azure allows 5,000, but responses are limited in size and parsed in memory.
   */
  readonly namesPerPage: number;
  /**
   * Whether an upload was seen to create an already locked policy. Azure's documentation is ambiguous about
   * this.
   */
  locksAtPut: boolean;
  /** Blobs that may have been uploaded and whose immutability policy still has to be locked. */
  readonly toLock: Set<string>;
  readonly clock: ServerClock;
  readonly request: Request;
  close(): void;
}

export function connectAzblob(
  { address, send: sendAuthenticated }: AzureCredentials,
  limits: HttpLimits = LIMITS,
): AzblobConnection {
  const transport = createTransport(limits);
  const pipeline = newPipeline(new AnonymousCredential(), {
    httpClient: {
      sendRequest(request) {
        const body = request.body as unknown;
        if (body instanceof Uint8Array && body.length > 0 && getFips() === 0)
          request.headers.set('content-md5', createHash('md5').update(body).digest('base64'));
        return sendAuthenticated(request, transport);
      },
    },
    // Disable the SDK's retries, because `withRetry` handles them.
    retryOptions: { maxTries: 1 },
  });
  return {
    container: new ContainerClient(`${address.endpoint}/${address.container}`, pipeline),
    address,
    namesPerPage: limits.namesPerPage ?? 1000,
    locksAtPut: false,
    toLock: new Set(),
    clock: transport.clock,
    request: createBoundedRequestRunner(
      limits,
      () => describeLocation(address),
      (error, operation) => translateAzureError(error, operation, address, transport.clock.offset),
    ),
    close: () => transport.close(),
  };
}
