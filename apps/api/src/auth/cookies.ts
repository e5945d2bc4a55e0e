import { type CookieOptions, type Request } from 'express';

export function readCookie({ headers }: Pick<Request, 'headers'>, name: string): string | undefined {
  return headers.cookie
    ?.split(/; */)
    .find((each) => each.startsWith(`${name}=`))
    ?.slice(name.length + 1);
}

/**
 * Cookie options for the address at which the browser sees the API, which can differ behind a proxy. The path
 * prefix comes from `api.publicUrl` if the origin matches.
 *
 * @param origin for requests without an Origin header
 */
export function buildCookieOptions(
  request: Pick<Request, 'headers' | 'secure'>,
  publicUrl: string | undefined,
  origin = request.headers.origin,
): CookieOptions {
  const parsedPublicUrl = publicUrl === undefined ? undefined : new URL(publicUrl);
  const matchesPublicOrigin = parsedPublicUrl !== undefined && parsedPublicUrl.origin === origin;
  return {
    httpOnly: true,
    sameSite: 'strict',
    secure: request.secure || origin?.startsWith('https:') === true,
    path: matchesPublicOrigin ? parsedPublicUrl.pathname.replace(/(?<=.)\/$/, '') : '/',
  };
}
