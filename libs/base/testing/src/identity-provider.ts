import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';

/** They contain characters that the encoding for HTTP Basic authentication changes. */
export const CLIENT = { id: '1234-abc.apps.example.net', secret: 'ABC-d_e~f' };

/** The ways in which real providers differ. */
export interface ProviderProfile {
  /** The one method that the token endpoint accepts from this client, although it announces both. */
  readonly authentication: 'post' | 'basic';
  readonly claims: object;
  readonly userinfo?: object;
  readonly hasLogout?: boolean;
}

type Answer = readonly [status: number, body: object, location?: string];

/** A minimal OpenID provider on loopback that signs everybody in at once. */
export class IdentityProvider {
  profile: ProviderProfile = { authentication: 'post', claims: {} };
  /** The URL under which clients reach the provider. Default: its own address. */
  publicUrl: string | undefined;
  readonly #keys = generateKeyPair('RS256');
  readonly #server: Server = createServer((request, response) => {
    void this.#handleRequest(request).then(([status, body, location]) => {
      response.writeHead(status, { 'content-type': 'application/json', ...(location && { location }) });
      response.end(JSON.stringify(body));
    });
  });

  get issuer(): string {
    return this.publicUrl ?? `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  stop(): void {
    this.#server.close();
  }

  async #handleRequest(request: IncomingMessage): Promise<Answer> {
    const { issuer, profile } = this;
    const { pathname, searchParams: query } = new URL(request.url!, issuer);
    switch (pathname) {
      case '/authorize': {
        const isKnown = query
          .get('scope')!
          .split(' ')
          .every((scope) => ['openid', 'profile', 'email'].includes(scope));
        const result = isKnown ? `code=${query.get('nonce')!}` : 'error=invalid_scope';
        return [302, {}, `${query.get('redirect_uri')!}?${result}&state=${query.get('state')!}`];
      }
      case '/token':
        return this.#handleTokenRequest(
          new URLSearchParams(await text(request)),
          request.headers.authorization,
        );
      case '/userinfo':
        return profile.userinfo === undefined ? [401, {}] : [200, { sub: 'ada', ...profile.userinfo }];
      case '/keys':
        return [200, { keys: [await exportJWK((await this.#keys).publicKey)] }];
      default:
        return [
          200,
          {
            issuer,
            authorization_endpoint: `${issuer}/authorize`,
            token_endpoint: `${issuer}/token`,
            userinfo_endpoint: `${issuer}/userinfo`,
            jwks_uri: `${issuer}/keys`,
            token_endpoint_auth_methods_supported: ['client_secret_post', 'client_secret_basic'],
            ...(profile.hasLogout === true && { end_session_endpoint: `${issuer}/logout` }),
          },
        ];
    }
  }

  async #handleTokenRequest(form: URLSearchParams, authorization = ''): Promise<Answer> {
    const given =
      this.profile.authentication === 'post'
        ? `${form.get('client_id') ?? ''}:${form.get('client_secret') ?? ''}`
        : decodeURIComponent(Buffer.from(authorization.slice('Basic '.length), 'base64').toString());
    if (given !== `${CLIENT.id}:${CLIENT.secret}`) return [401, { error: 'invalid_client' }];
    const token = await new SignJWT({ sub: 'ada', nonce: form.get('code'), ...this.profile.claims })
      .setProtectedHeader({ alg: 'RS256' })
      .setIssuer(this.issuer)
      .setAudience(CLIENT.id)
      .setIssuedAt()
      .setExpirationTime('1h')
      .sign((await this.#keys).privateKey);
    return [200, { access_token: 'access', token_type: 'Bearer', id_token: token }];
  }
}
