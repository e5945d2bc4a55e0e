import { hash } from 'node:crypto';
import { authorize, type Principal, type Boot, type Role } from '@etcd-kloset/platform';
import { type CanActivate, type ExecutionContext, Inject, Injectable } from '@nestjs/common';
import { type NextFunction, type Request, type Response } from 'express';
import { ApiError } from '../api-error.ts';
import { type Route } from '../contract/route.ts';
import { getRequestContext, getRoute } from '../http/operation.ts';
import { requireSameOrigin, AuthService } from './auth.service.ts';
import { RateLimitService } from './rate-limit.service.ts';

/** Authenticates, rate-limits and authorizes a request before its parameters or body are read. */
@Injectable()
export class AccessGuard implements CanActivate {
  @Inject(RateLimitService) private readonly rateLimits!: RateLimitService;
  @Inject(AuthService) private readonly auth!: AuthService;

  async canActivate(execution: ExecutionContext): Promise<boolean> {
    const httpContext = execution.switchToHttp();
    const request = httpContext.getRequest<Request>();
    const route = getRoute(execution);
    const requestContext = getRequestContext(request);
    requestContext.route = route;
    if (route.role === 'public') {
      if (route.uncounted !== true) await this.rateLimits.chargeAddress(request);
    } else if (route.role === 'join') {
      requestContext.join = await this.auth.authenticateJoinKeyOrThrottle(request);
      const { name } = requestContext.join.joinKey;
      requestContext.principal = { name, role: [], clusters: undefined };
      // A whole fleet shares the key, and may share an address, so one cluster must not use up the limit of the others.
      if (route.uncounted !== true)
        await this.rateLimits.chargeCaller(
          { name: `${name} ${request.ip ?? ''} ${hash('sha256', String(request.params['cluster']))}` },
          httpContext.getResponse<Response>(),
        );
    } else {
      requestContext.principal = await this.auth.authenticateOrThrottle(request);
      if (route.uncounted !== true)
        await this.rateLimits.chargeCaller(requestContext.principal, httpContext.getResponse<Response>());
      requireAccess(requestContext.principal, route.role, route);
    }
    return true;
  }
}

function requireAccess(principal: Principal, role: Role, route: Route): void {
  authorize(principal, role);
  if (route.unlimited === true && principal.clusters !== undefined) {
    throw new ApiError(
      'auth.limited',
      'This route concerns all clusters, and your key is limited to some of them.',
      {
        advice: 'Use an API key that has access to all clusters.',
      },
    );
  }
}

/** Express middleware that restricts a page, and everything below it, to administrators. */
export function createAdminPageGuard({ config }: Boot, auth: AuthService, rateLimits: RateLimitService) {
  return async (request: Request, response: Response, next: NextFunction): Promise<void> => {
    const requestContext = getRequestContext(request);
    try {
      requestContext.principal = await auth.authenticateOrThrottle(request, { allowBasic: true });
    } catch (error) {
      response.setHeader('WWW-Authenticate', 'Basic realm="etcd-kloset", charset="UTF-8"');
      throw error;
    }
    await rateLimits.chargeCaller(requestContext.principal, response);
    authorize(requestContext.principal, 'admin');
    if (requestContext.principal.clusters !== undefined) {
      throw new ApiError(
        'auth.limited',
        'The queue dashboard shows all clusters, but your API key is limited to some of them.',
        {
          advice: 'Use an API key that has access to all clusters.',
        },
      );
    }
    requireSameOrigin(request, config.api.publicUrl);
    next();
  };
}
