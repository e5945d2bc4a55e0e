import { randomUUID } from 'node:crypto';
import { keys as names, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { hasRole, type Boot, type Principal, BOOT, combineGroupPermissions } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type CookieOptions, type Request, type Response } from 'express';
import { LRUCache } from 'lru-cache';
import { HOUR_MS } from '@etcd-kloset/timing';
import { RedisMonitor, REDIS } from '../redis/redis-monitor.ts';
import { ApiKeysService } from './api-keys.service.ts';
import { readCookie } from './cookies.ts';
import { type Person } from './openid.ts';
import { createTokenCipher, type Tokens } from './encrypted-tokens.ts';

/** The session of a signed-in browser. */
export interface Session {
  readonly principal: Principal;
  /** When the session expires, in milliseconds since 1970. */
  readonly endsAt: number;
}

/** The owner of a session: an API key, identified by its hash, or an OpenID Connect user. */
export type Holder = { readonly hash: string } | Person;

type SessionClaims = { readonly jti: string; readonly exp: number; readonly holder: Holder };

const COOKIE = 'etcd-kloset-session';
/** An API key starts with `ek_`. */
export const TEMPORARY_KEY_PREFIX = 'ekt_';
const TEMPORARY_KEY_MS = HOUR_MS;
const MAX_ENDED_SESSIONS = 10_000;

/**
 * Browser sessions. Each session lives in an encrypted cookie, so sessions work without Redis and cannot be
 * forged through it. Permissions always come from the current configuration.
 */
@Injectable()
export class SessionsService {
  readonly #sessionCipher: Tokens;
  readonly #signOutCipher: Tokens;
  readonly #temporaryKeyCipher: Tokens;
  /** Sessions that were signed out through this replica. Other replicas find them in Redis. */
  readonly #endedSessions = new LRUCache<string, true>({ max: MAX_ENDED_SESSIONS });
  readonly #boot: Boot;
  readonly #apiKeys: ApiKeysService;
  readonly #redis: RedisHandle;
  readonly #redisMonitor: RedisMonitor;

  constructor(
    @Inject(BOOT) boot: Boot,
    @Inject(ApiKeysService) apiKeys: ApiKeysService,
    @Inject(REDIS) redis: RedisHandle,
    @Inject(RedisMonitor) redisMonitor: RedisMonitor,
  ) {
    this.#boot = boot;
    this.#apiKeys = apiKeys;
    this.#redis = redis;
    this.#redisMonitor = redisMonitor;
    const { signing: signingKey } = boot.definitionKeys;
    this.#sessionCipher = createTokenCipher(signingKey, 'session');
    this.#signOutCipher = createTokenCipher(signingKey, 'sign-out');
    this.#temporaryKeyCipher = createTokenCipher(signingKey, 'temporary key');
    if (signingKey === undefined) {
      boot.log.info(
        'Browser sessions are valid only on this replica, because definitions.signingKeyFile is not set.',
      );
    }
  }

  /** Signs the browser in. @param signOutUrl the identity provider's sign-out URL, stored for `endSession` to return */
  async startSession(
    holder: Holder,
    response: Response,
    cookieOptions: CookieOptions,
    signOutUrl?: string,
  ): Promise<Session> {
    const principal = this.#findPrincipal(holder);
    if (principal === undefined) throw new Error('Cannot start a session for an unknown key or group.');
    const { sessionLifetime } = this.#boot.config.api;
    const endsAt = Date.now() + sessionLifetime;
    const jti = randomUUID();
    const sessionToken = await this.#sessionCipher.encrypt({ jti, holder }, endsAt);
    if (signOutUrl !== undefined && this.#redisMonitor.isAvailable()) {
      // The sign-out URL is kept in Redis, because it holds the ID token, which can be too large for a cookie. Without
      // Redis, signing out ends only the API's session, not the provider's.
      const signOutToken = await this.#signOutCipher.encrypt({ jti, signOutUrl }, endsAt);
      await this.#redis.client
        .set(names.signOut(this.#redis.prefix, jti), signOutToken, 'PX', sessionLifetime)
        .catch(() => undefined);
    }
    response.cookie(COOKIE, sessionToken, { ...cookieOptions, maxAge: sessionLifetime });
    return { principal, endsAt };
  }

  /**
   * The session in the request's cookie. Undefined if it has ended, or if its key or group is no longer
   * configured.
   */
  async findSession(request: Pick<Request, 'headers'>): Promise<Session | undefined> {
    return this.#toCurrentSession(await this.#readSessionCookie(request));
  }

  /**
   * Issues a key with which the command line acts for the request's session, on one cluster. It ends with the session.
   *
   * @returns undefined if the request has no session
   */
  async issueTemporaryKey(
    request: Pick<Request, 'headers'>,
    cluster: string,
  ): Promise<{ readonly key: string; readonly endsAt: number } | undefined> {
    const sessionClaims = await this.#readSessionCookie(request);
    if (sessionClaims === undefined || request.headers.authorization !== undefined) return undefined;
    const { jti, holder, exp } = sessionClaims;
    const endsAt = Math.min(exp * 1000, Date.now() + TEMPORARY_KEY_MS);
    const token = await this.#temporaryKeyCipher.encrypt({ jti, holder, cluster }, endsAt);
    return { key: TEMPORARY_KEY_PREFIX + token, endsAt };
  }

  /** The key has no role beyond `operator`, whichever others its holder has. */
  async findTemporaryKey(key: string): Promise<(Session & { readonly cluster: string }) | undefined> {
    const claims = await this.#temporaryKeyCipher.decrypt(key.slice(TEMPORARY_KEY_PREFIX.length));
    const session = await this.#toCurrentSession(claims as SessionClaims | undefined);
    if (session === undefined || !hasRole(session.principal, 'operator')) return undefined;
    const principal: Principal = { ...session.principal, role: 'operator' };
    return { ...session, principal, cluster: claims!['cluster'] as string };
  }

  async #toCurrentSession(sessionClaims: SessionClaims | undefined): Promise<Session | undefined> {
    const principal = sessionClaims === undefined ? undefined : this.#findPrincipal(sessionClaims.holder);
    if (
      sessionClaims === undefined ||
      principal === undefined ||
      (await this.#isSignedOut(sessionClaims.jti))
    )
      return undefined;
    return { principal, endsAt: sessionClaims.exp * 1000 };
  }

  /**
   * Signs the browser out and revokes copies of its cookie. @returns the provider's sign-out URL, if there is
   * one
   */
  async endSession(
    request: Request,
    response: Response,
    cookieOptions: CookieOptions,
  ): Promise<string | undefined> {
    response.clearCookie(COOKIE, cookieOptions);
    const sessionClaims = await this.#readSessionCookie(request);
    if (sessionClaims === undefined) return undefined;
    this.#endedSessions.set(sessionClaims.jti, true);
    const endedSessionKey = names.endedSession(this.#redis.prefix, sessionClaims.jti);
    // Without Redis the cookie is still cleared, but other replicas cannot learn of the revocation.
    if (!this.#redisMonitor.isAvailable()) return undefined;
    await this.#redis.client.set(endedSessionKey, '1', 'EXAT', sessionClaims.exp).catch(() => undefined);
    const signOutToken = await this.#redis.client
      .getdel(names.signOut(this.#redis.prefix, sessionClaims.jti))
      .catch(() => null);
    const signOutState = signOutToken === null ? undefined : await this.#signOutCipher.decrypt(signOutToken);
    return signOutState?.jti === sessionClaims.jti ? (signOutState['signOutUrl'] as string) : undefined;
  }

  #findPrincipal(holder: Holder): Principal | undefined {
    if ('hash' in holder) return this.#apiKeys.findPrincipalByHash(holder.hash);
    const { openid } = this.#boot.config.api;
    if (holder.issuer !== openid?.issuer) return undefined;
    const holderGroupNames = [holder.group, ...(holder.otherGroups ?? [])];
    const matchingGroupConfigs = openid.groups.filter(({ group }) => holderGroupNames.includes(group));
    // The session is rejected if its first group is no longer configured, because it could then see different clusters
    // than at sign-in.
    return matchingGroupConfigs.some(({ group }) => group === holder.group)
      ? combineGroupPermissions(holder.name, matchingGroupConfigs)
      : undefined;
  }

  async #readSessionCookie(request: Pick<Request, 'headers'>) {
    const sessionToken = readCookie(request, COOKIE);
    const sessionClaims =
      sessionToken === undefined ? undefined : await this.#sessionCipher.decrypt(sessionToken);
    return sessionClaims as SessionClaims | undefined;
  }

  async #isSignedOut(id: string): Promise<boolean> {
    if (this.#endedSessions.has(id)) return true;
    if (!this.#redisMonitor.isAvailable()) return false;
    const endedCount = await this.#redis.client
      .exists(names.endedSession(this.#redis.prefix, id))
      .catch(() => 0);
    return endedCount > 0;
  }
}
