import { PlatformError, type Principal, BOOT, type Boot, hashApiKey } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Request, type CookieOptions, type Response } from 'express';
import { ApiError } from '../api-error.ts';
import { type JoinCaller } from '../http/operation.ts';
import { ApiKeysService } from './api-keys.service.ts';
import { type OpenId, createOpenIdSignIn } from './openid.ts';
import { RateLimitService } from './rate-limit.service.ts';
import { TEMPORARY_KEY_PREFIX, type Session, SessionsService } from './sessions.service.ts';
import { getRequestContext } from '../http/operation.ts';

/** The authenticated sender of a request. */
export interface Caller {
  readonly principal: Principal;
  /** When the session expires, in milliseconds since 1970. Undefined for an API key. */
  readonly endsAt?: number;
}

/** Identifies the caller of a request by API key or session cookie. */
@Injectable()
export class AuthService {
  @Inject(ApiKeysService) private readonly apiKeys!: ApiKeysService;
  @Inject(SessionsService) private readonly sessions!: SessionsService;
  @Inject(RateLimitService) private readonly rateLimits!: RateLimitService;

  readonly #publicUrl: string | undefined;
  /** Undefined unless OpenID Connect is configured. */
  readonly openid: OpenId | undefined;

  constructor(@Inject(BOOT) boot: Boot) {
    this.#publicUrl = boot.config.api.publicUrl;
    this.openid = createOpenIdSignIn(boot);
  }

  /**
   * Identifies the caller by `Authorization: Bearer <key>`, or else by the session cookie.
   *
   * @returns undefined if the request has neither
   * @throws PlatformError `auth.unauthenticated` for an unknown key; ApiError `auth.other-site`
   */
  async identifyCaller(request: Request): Promise<Caller | undefined> {
    const { authorization } = request.headers;
    if (authorization === undefined) {
      const session = await this.sessions.findSession(request);
      if (session !== undefined) requireSameOrigin(request, this.#publicUrl);
      return session;
    }
    const bearerToken = readBearerToken(request);
    const principal = bearerToken === undefined ? undefined : this.apiKeys.authenticate(bearerToken);
    if (principal === undefined && bearerToken?.startsWith(TEMPORARY_KEY_PREFIX) === true)
      return this.#identifyByTemporaryKey(bearerToken, request);
    if (principal === undefined) throw unauthenticatedError(bearerToken === undefined ? NO_KEY : WRONG_KEY);
    return { principal };
  }

  async #identifyByTemporaryKey(key: string, request: Request): Promise<Caller> {
    const caller = await this.sessions.findTemporaryKey(key);
    const { route } = getRequestContext(request);
    if (
      route?.acceptsTemporaryKey === true &&
      caller !== undefined &&
      caller.cluster === request.params['cluster']
    )
      return caller;
    throw new PlatformError(
      'auth.unauthenticated',
      caller === undefined
        ? 'The temporary key has expired, or its session has ended.'
        : `The temporary key is valid only for commands with --api and --cluster ${caller.cluster}.`,
      { advice: 'Create a new one on the cluster’s page of the console.' },
    );
  }

  /** For pages that a browser opens: the key may also be the password of HTTP basic authentication. */
  async identifyCallerAllowingBasic(request: Request): Promise<Caller | undefined> {
    const encodedCredentials = /^Basic +([A-Za-z0-9+/=]+)$/i.exec(request.headers.authorization ?? '')?.[1];
    if (encodedCredentials === undefined) return this.identifyCaller(request);
    const userAndPassword = Buffer.from(encodedCredentials, 'base64').toString('utf8');
    const password = userAndPassword.slice(userAndPassword.indexOf(':') + 1);
    const principal = userAndPassword.includes(':') ? this.apiKeys.authenticate(password) : undefined;
    if (principal === undefined) throw unauthenticatedError(WRONG_KEY);
    return { principal };
  }

  /** Unauthenticated requests are rate-limited by address, so that they never use up the limit of a valid key. */
  async authenticateOrThrottle(request: Request, { allowBasic = false } = {}): Promise<Principal> {
    try {
      const caller = await (allowBasic
        ? this.identifyCallerAllowingBasic(request)
        : this.identifyCaller(request));
      if (caller === undefined) throw unauthenticatedError();
      return caller.principal;
    } catch (error) {
      await this.rateLimits.chargeAddress(request);
      throw error;
    }
  }

  /** Join keys are apart from the API keys, so that no other route and no session accepts one. */
  async authenticateJoinKeyOrThrottle(request: Request): Promise<JoinCaller> {
    const token = readBearerToken(request) ?? '';
    const joinKey = this.apiKeys.findJoinKey(token);
    if (joinKey !== undefined) return { joinKey, token };
    await this.rateLimits.chargeAddress(request);
    throw new PlatformError('auth.unauthenticated', 'The request has no known join key.', {
      advice: 'Send a key from api.joinKeys of the configuration. An API key cannot join a cluster.',
    });
  }

  /** Starts a browser session. @throws PlatformError `auth.unauthenticated`; ApiError `auth.other-site` */
  async signInWithKey(
    apiKey: string,
    request: Request,
    response: Response,
    cookieOptions: CookieOptions,
  ): Promise<Session> {
    requireSameOrigin(request, this.#publicUrl);
    const trimmedApiKey = apiKey.trim();
    if (this.apiKeys.authenticate(trimmedApiKey) === undefined) {
      await this.rateLimits.chargeAddress(request);
      throw new PlatformError('auth.unauthenticated', 'Unknown API key.', {
        advice: 'Check that you copied the whole key. It starts with ek_.',
      });
    }
    return this.sessions.startSession({ hash: hashApiKey(trimmedApiKey) }, response, cookieOptions);
  }
}

function readBearerToken({ headers }: Request): string | undefined {
  return /^Bearer +([\x21-\x7e]+)$/i.exec(headers.authorization ?? '')?.[1];
}

const WRONG_KEY = 'Unknown API key.';
const NO_KEY = 'The request has no API key.';

function unauthenticatedError(message = NO_KEY): PlatformError {
  return new PlatformError('auth.unauthenticated', message, {
    advice: 'Send the header "Authorization: Bearer <API key>". In a browser, sign in.',
  });
}

/**
 * CSRF protection: browsers attach cookies and passwords to requests that other sites trigger.
 *
 * @param publicUrl the API's address as browsers see it, because a proxy may have changed the Host header
 * @throws ApiError `auth.other-site`
 */
export function requireSameOrigin({ method, headers }: Request, publicUrl: string | undefined): void {
  if (method === 'GET' || method === 'HEAD') return;
  const { host, origin, 'sec-fetch-site': secFetchSite } = headers;
  // Clients other than browsers send neither `Sec-Fetch-Site` nor `Origin`, so a request without either header is accepted.
  if (secFetchSite === 'same-origin' || (secFetchSite === undefined && origin === undefined)) return;
  if (secFetchSite === undefined && origin !== undefined) {
    const originUrl = URL.parse(origin);
    if (originUrl !== null && (originUrl.host === host || originUrl.origin === parseOrigin(publicUrl)))
      return;
  }
  throw new ApiError('auth.other-site', 'Cross-site request rejected (CSRF protection).', {
    advice: 'Open the console or /queues directly.',
  });
}

export function parseOrigin(url: string | undefined): string | undefined {
  return url === undefined ? undefined : URL.parse(url)?.origin;
}
