import { type CertificateFiles } from '@etcd-kloset/testing';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer as createPlainServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo } from 'node:net';

/**
 * A fake token issuer. It acts as Microsoft Entra ID for workload identities and as the local endpoint for
 * managed identities.
 */
export interface TokenServer {
  /** For `AZURE_AUTHORITY_HOST`. */
  readonly authority: string;
  /** For `IDENTITY_ENDPOINT`. */
  readonly machine: string;
  /** The token requests received so far. */
  readonly tokenRequests: URLSearchParams[];
  stop(): Promise<void>;
}

export const TENANT = '11111111-2222-3333-4444-555555555555';
export const IDENTITY_HEADER = 'header-of-the-machine';

/** @param trustedAssertion the only client assertion that is exchanged for a token */
export async function startTokenServer(
  tls: CertificateFiles,
  trustedAssertion: string,
): Promise<TokenServer> {
  const tokenRequests: URLSearchParams[] = [];
  const sendJson = (response: ServerResponse, status: number, answer: object): void => {
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(answer));
  };

  async function handleTokenRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const bodyParts: Buffer[] = [];
    for await (const part of request as AsyncIterable<Buffer>) bodyParts.push(part);
    if (request.url!.includes('/.well-known/openid-configuration')) {
      const tenantUrl = `${authorityUrl}/${TENANT}`;
      sendJson(response, 200, {
        issuer: `${tenantUrl}/v2.0`,
        token_endpoint: `${tenantUrl}/oauth2/v2.0/token`,
        authorization_endpoint: `${tenantUrl}/oauth2/v2.0/authorize`,
        jwks_uri: `${tenantUrl}/discovery/v2.0/keys`,
      });
      return;
    }
    const form = new URLSearchParams(Buffer.concat(bodyParts).toString());
    tokenRequests.push(form);
    if (form.get('client_assertion') === trustedAssertion) {
      sendJson(response, 200, {
        token_type: 'Bearer',
        expires_in: 3600,
        access_token: createUnsignedToken(3600),
      });
      return;
    }
    const error_description = 'AADSTS700213: No matching federated identity record found.';
    sendJson(response, 401, { error: 'invalid_client', error_description, error_codes: [700213] });
  }

  const entraServer = createServer(
    { key: await readFile(tls.key), cert: await readFile(tls.cert) },
    (request, response) => void handleTokenRequest(request, response),
  );
  const managedIdentityServer = createPlainServer((request, response) => {
    const hasValidIdentityHeader = request.headers['x-identity-header'] === IDENTITY_HEADER;
    const expires_on = String(Math.floor(Date.now() / 1000) + 3600);
    if (hasValidIdentityHeader)
      sendJson(response, 200, { token_type: 'Bearer', expires_on, access_token: createUnsignedToken(3600) });
    else sendJson(response, 401, {});
  });
  const ports: number[] = [];
  for (const server of [entraServer, managedIdentityServer]) {
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    ports.push((server.address() as AddressInfo).port);
  }
  const authorityUrl = `https://127.0.0.1:${ports[0]}`;
  return {
    authority: authorityUrl,
    machine: `http://127.0.0.1:${ports[1]}/msi/token`,
    tokenRequests,
    async stop() {
      for (const server of [entraServer, managedIdentityServer]) {
        server.closeAllConnections();
        server.close();
        await once(server, 'close');
      }
    },
  };
}

/** Azurite checks the claims of a token but not its signature. */
function createUnsignedToken(lifetimeSeconds: number): string {
  const now = Math.floor(Date.now() / 1000);
  const encodeJwtPart = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const claims = {
    aud: 'https://storage.azure.com',
    iss: `https://sts.windows.net/${TENANT}/`,
    iat: now - 60,
    nbf: now - 60,
    exp: now + lifetimeSeconds,
  };
  return `${encodeJwtPart({ alg: 'RS256', typ: 'JWT' })}.${encodeJwtPart(claims)}.${encodeJwtPart({})}`;
}
