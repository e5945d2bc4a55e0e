import * as z from 'zod';
import { store, time } from '../common.ts';
import { defineRoute } from '../route.ts';
import { callerSchema } from './service-info.ts';

const tag = 'Session';

const sessionSchema = z
  .object({
    key: callerSchema,
    endsAt: time.optional().meta({
      description: 'When the session expires. Missing if the request used an API key.',
    }),
    owner: z.array(store).meta({
      description: 'The stores for which the API has the owner key, and so can read snapshot contents.',
    }),
    signsOrders: z.literal(true).optional().meta({
      description: 'Set if the API has the signing key, which pins and releases of restore points need.',
    }),
    hasJoinKey: z.literal(true).optional().meta({ description: 'Set if the configuration has a join key.' }),
  })
  .meta({ id: 'Session' });
export type SessionView = z.infer<typeof sessionSchema>;

const signInSchema = z
  .object({
    signIn: z.object({
      key: z.literal(true).meta({ description: 'With an API key: `POST /v1/session`.' }),
      openid: z
        .object({ name: z.string().meta({ description: 'The provider’s display name.' }) })
        .optional()
        .meta({ description: 'With OpenID Connect: open `GET /v1/session/openid` in the browser.' }),
    }),
  })
  .meta({ id: 'SignIn' });
export type SignInView = z.infer<typeof signInSchema>;

export const readSession = defineRoute({
  method: 'get',
  path: '/v1/session',
  tag,
  summary: 'Get the current session, or the available sign-in methods',
  role: 'public',
  uncounted: true,
  answers: {
    200: {
      description: 'The session, or the sign-in methods.',
      schema: z.union([sessionSchema, signInSchema]),
    },
  },
  problems: ['http.too-many'],
});

export const beginSession = defineRoute({
  method: 'post',
  path: '/v1/session',
  tag,
  summary: 'Sign a browser in',
  description:
    'Sets a session cookie that every route accepts instead of the API key. The cookie does not contain the key. Programs should send their key with each request instead.',
  role: 'public',
  audit: { exempt: 'The log records each sign-in.' },
  uncounted: true,
  body: {
    schema: z
      .strictObject({ key: z.string().max(1000).meta({ description: 'An API key.' }) })
      .meta({ id: 'NewSession' }),
    example: { key: 'ek_payments_…' },
  },
  answers: { 200: { description: 'The session.', schema: sessionSchema } },
  problems: ['auth.unauthenticated', 'auth.other-site', 'http.too-many'],
});

const redirect = {
  Location: { description: 'The redirect target.', schema: z.string() },
};

export const beginOpenId = defineRoute({
  method: 'get',
  path: '/v1/session/openid',
  tag,
  summary: 'Sign a browser in with OpenID Connect',
  description:
    'Open this in a browser. It redirects to the provider, which authenticates the user and redirects back.',
  role: 'public',
  query: z.strictObject({
    return: z
      .string()
      .max(1000)
      .optional()
      .meta({
        description: 'The console location to return to, as a URL fragment that starts with `#`.',
        examples: ['#/clusters/prod-1'],
      }),
  }),
  answers: { 303: { description: 'To the provider.', headers: redirect } },
  problems: ['openid.none', 'openid.unreachable'],
});

export const finishOpenId = defineRoute({
  method: 'get',
  path: '/v1/session/openid/callback',
  tag,
  summary: 'OpenID Connect callback',
  role: 'public',
  // Providers may add their own parameters.
  query: z.looseObject({ state: z.string().max(1000).optional() }),
  answers: {
    303: { description: 'The user is signed in and redirected to the console.', headers: redirect },
  },
  problems: ['auth.sign-in-failed', 'auth.no-group', 'openid.none', 'openid.unreachable'],
});

export const endSession = defineRoute({
  method: 'delete',
  path: '/v1/session',
  tag,
  summary: 'Sign the browser out',
  role: 'public',
  audit: { exempt: 'It changes only the session of the caller.' },
  uncounted: true,
  answers: {
    204: {
      description: 'The session has ended.',
      headers: {
        'X-Kloset-Sign-Out': {
          description:
            'With `api.openid.signOutAtProvider`: the page that the browser opens to end the session at the provider.',
          schema: z.string().optional(),
        },
      },
    },
  },
  problems: ['auth.other-site', 'http.too-many'],
});
