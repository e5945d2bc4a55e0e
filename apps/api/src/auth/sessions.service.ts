import { randomUUID } from 'node:crypto';
import { keys as names, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Boot, type Principal, BOOT, combineGroupPermissions } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type CookieOptions, type Request, type Response } from 'express';
import { LRUCache } from 'lru-cache';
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

const COOKIE = 'etcd-kloset-session';
const MAX_ENDED_SESSIONS = 10_000;

/**
 * Browser sessions. Each session lives in an encrypted cookie, so sessions work without Redis and cannot be
 * forged through it. Permissions always come from the current configuration.
 */
@Injectable()
export class SessionsService {
  readonly #tokens: Tokens;
  readonly #signOutTokens: Tokens;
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
    this.#tokens = createTokenCipher(signingKey, 'session');
    this.#signOutTokens = createTokenCipher(signingKey, 'sign-out');
    if (signingKey === undefined) {
      boot.log.info(
        'Browser sessions are valid only on this replica, because definitions.signingKeyFile is not set.',
      );
    }
  }

  /** Signs the browser in. @param signOutUrl returned by `endSession` */
  async startSession(
    holder: Holder,
    response: Response,
    cookie: CookieOptions,
    signOutUrl?: string,
  ): Promise<Session> {
    const principal = this.#findPrincipal(holder);
    if (principal === undefined) throw new Error('Cannot start a session for an unknown key or group.');
    const { sessionLifetime } = this.#boot.config.api;
    const endsAt = Date.now() + sessionLifetime;
    const jti = randomUUID();
    const token = await this.#tokens.encrypt({ jti, holder }, endsAt);
    if (signOutUrl !== undefined && this.#redisMonitor.isAvailable()) {
      // The sign-out URL is kept in Redis, because it holds the ID token, which can be too large for a cookie. Without
      // Redis, signing out ends only the API's session, not the provider's.
      const encryptedToken = await this.#signOutTokens.encrypt({ jti, signOutUrl }, endsAt);
      await this.#redis.client
        .set(names.signOut(this.#redis.prefix, jti), encryptedToken, 'PX', sessionLifetime)
        .catch(() => undefined);
    }
    response.cookie(COOKIE, token, { ...cookie, maxAge: sessionLifetime });
    return { principal, endsAt };
  }

  /**
   * The session in the request's cookie. Undefined if it has ended, or if its key or group is no longer
   * configured.
   */
  async findSession(request: Pick<Request, 'headers'>): Promise<Session | undefined> {
    const content = await this.#readSessionCookie(request);
    const principal = content === undefined ? undefined : this.#findPrincipal(content.holder);
    if (content === undefined || principal === undefined || (await this.#isSignedOut(content.jti)))
      return undefined;
    return { principal, endsAt: content.exp * 1000 };
  }

  /**
   * Signs the browser out and revokes copies of its cookie. @returns the provider's sign-out URL, if there is
   * one
   */
  async endSession(request: Request, response: Response, cookie: CookieOptions): Promise<string | undefined> {
    response.clearCookie(COOKIE, cookie);
    const content = await this.#readSessionCookie(request);
    if (content === undefined) return undefined;
    this.#endedSessions.set(content.jti, true);
    const endedSessionKey = names.endedSession(this.#redis.prefix, content.jti);
    // Without Redis the cookie is still cleared, but other replicas cannot learn of the revocation.
    if (!this.#redisMonitor.isAvailable()) return undefined;
    await this.#redis.client.set(endedSessionKey, '1', 'EXAT', content.exp).catch(() => undefined);
    const encryptedToken = await this.#redis.client
      .getdel(names.signOut(this.#redis.prefix, content.jti))
      .catch(() => null);
    const signOutState =
      encryptedToken === null ? undefined : await this.#signOutTokens.decrypt(encryptedToken);
    return signOutState?.jti === content.jti ? (signOutState['signOutUrl'] as string) : undefined;
  }

  #findPrincipal(holder: Holder): Principal | undefined {
    if ('hash' in holder) return this.#apiKeys.findPrincipalByHash(holder.hash);
    const { openid } = this.#boot.config.api;
    if (holder.issuer !== openid?.issuer) return undefined;
    const holderGroups = [holder.group, ...(holder.otherGroups ?? [])];
    const groups = openid.groups.filter(({ group }) => holderGroups.includes(group));
    // The session is rejected if its first group is no longer configured, because it could then see different clusters
    // than at sign-in.
    return groups.some(({ group }) => group === holder.group)
      ? combineGroupPermissions(holder.name, groups)
      : undefined;
  }

  async #readSessionCookie(request: Pick<Request, 'headers'>) {
    const token = readCookie(request, COOKIE);
    const content = token === undefined ? undefined : await this.#tokens.decrypt(token);
    return content as { readonly jti: string; readonly exp: number; readonly holder: Holder } | undefined;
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
