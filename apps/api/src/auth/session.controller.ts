import { BOOT, type Boot } from '@etcd-kloset/platform';
import { Controller, Inject, Req, Res } from '@nestjs/common';
import { type CookieOptions, type Request, type Response } from 'express';
import { ApiError } from '../api-error.ts';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/session.ts';
import {
  type Answer,
  getRequestContext,
  Input,
  noContentResponse,
  okResponse,
  Operation,
} from '../http/operation.ts';
import { type Caller, parseOrigin, requireSameOrigin, AuthService } from './auth.service.ts';
import { toCallerView } from './caller-view.ts';
import { readCookie, buildCookieOptions } from './cookies.ts';
import { type OpenId, SIGN_IN_MS } from './openid.ts';
import { RateLimitService } from './rate-limit.service.ts';
import { SessionsService } from './sessions.service.ts';

/** The cookie that holds the sign-in state while the user is at the provider. */
const SIGN_IN_COOKIE = 'etcd-kloset-sign-in';

/** These routes are public. They are still rate-limited, by caller or else by address. */
@Controller()
export class SessionController {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(SessionsService) private readonly sessions!: SessionsService;
  @Inject(RateLimitService) private readonly rateLimits!: RateLimitService;
  @Inject(AuthService) private readonly auth!: AuthService;

  @Operation(routes.readSession)
  async readSession(
    @Req() request: Request,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<routes.SessionView | routes.SignInView>> {
    const { openid } = this.auth;
    const caller = await this.auth.identifyCaller(request);
    if (caller !== undefined)
      return okResponse(await this.#chargeAndDescribeSession(caller, request, response));
    await this.rateLimits.chargeAddress(request);
    return okResponse({
      signIn: { key: true, ...(openid === undefined ? {} : { openid: { name: openid.name } }) },
    });
  }

  @Operation(routes.beginSession)
  async signIn(
    @Input() { body }: InputOf<typeof routes.beginSession>,
    @Req() request: Request,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<routes.SessionView>> {
    const session = await this.auth.signInWithKey(
      body.key,
      request,
      response,
      this.#buildCookieOptions(request),
    );
    return okResponse(await this.#chargeAndDescribeSession(session, request, response));
  }

  @Operation(routes.endSession)
  async signOut(
    @Req() request: Request,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<undefined>> {
    requireSameOrigin(request, this.boot.config.api.publicUrl);
    await this.rateLimits.chargeAddress(request);
    const providerSignOutUrl = await this.sessions.endSession(
      request,
      response,
      this.#buildCookieOptions(request),
    );
    return {
      ...noContentResponse(),
      headers: providerSignOutUrl === undefined ? {} : { 'X-Kloset-Sign-Out': providerSignOutUrl },
    };
  }

  @Operation(routes.beginOpenId)
  async beginOpenId(
    @Input() { query }: InputOf<typeof routes.beginOpenId>,
    @Req() request: Request,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<undefined>> {
    const returnFragment = /^#[\x21-\x7e]*$/.test(query.return ?? '') ? query.return! : '';
    const { url: authorizationUrl, signInToken } = await this.#requireOpenId().beginSignIn(returnFragment);
    response.cookie(SIGN_IN_COOKIE, signInToken, {
      ...this.#buildPublicCookieOptions(request),
      sameSite: 'lax',
      maxAge: SIGN_IN_MS,
    });
    return seeOtherRedirect(authorizationUrl);
  }

  @Operation(routes.finishOpenId)
  async finishOpenId(
    @Req() request: Request,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<undefined>> {
    const cookieOptions = this.#buildPublicCookieOptions(request);
    response.clearCookie(SIGN_IN_COOKIE, cookieOptions);
    const { search } = new URL(request.originalUrl, 'http://here');
    const { person, returnFragment, signOutUrl } = await this.#requireOpenId().finishSignIn(
      readCookie(request, SIGN_IN_COOKIE) ?? '',
      search,
    );
    await this.sessions.startSession(person, response, cookieOptions, signOutUrl);
    // A relative URL from /v1/session/openid/callback to the console also works behind a proxy with a path
    // prefix.
    return seeOtherRedirect(`../../../${returnFragment}`);
  }

  #requireOpenId(): OpenId {
    const { openid } = this.auth;
    if (openid !== undefined) return openid;
    throw new ApiError('openid.none', 'OpenID Connect is not configured.', {
      advice: 'Sign in with an API key, or configure a provider in api.openid.',
    });
  }

  #buildCookieOptions(request: Request, origin?: string): CookieOptions {
    return buildCookieOptions(request, this.boot.config.api.publicUrl, origin);
  }

  /** Builds the cookie options for the public URL, because the provider's redirect goes to that URL and has no Origin header. */
  #buildPublicCookieOptions(request: Request): CookieOptions {
    return this.#buildCookieOptions(request, parseOrigin(this.boot.config.api.publicUrl));
  }

  async #chargeAndDescribeSession(
    { principal, endsAt }: Caller,
    request: Request,
    response: Response,
  ): Promise<routes.SessionView> {
    getRequestContext(request).principal = principal;
    await this.rateLimits.chargeCaller(principal, response);
    return {
      key: toCallerView(principal),
      endsAt: endsAt === undefined ? undefined : new Date(endsAt).toISOString(),
      owner: this.boot.stores.names.filter((store) => this.boot.stores.hasKeyFor(store, 'decrypt')),
      signsOrders: this.boot.definitionKeys.signing === undefined ? undefined : true,
      hasJoinKey: this.boot.config.api.joinKeys.length > 0 || undefined,
    };
  }
}

function seeOtherRedirect(location: string): Answer<undefined> {
  return { status: 303, headers: { Location: location }, body: undefined };
}
