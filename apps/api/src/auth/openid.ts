import { createHash } from 'node:crypto';
import { type ApiConfig, type Boot, readSecretSync } from '@etcd-kloset/platform';
import { type ClientAuth, type Configuration, type IDToken } from 'openid-client';
import { outboundFetch } from '@etcd-kloset/http';
import { ApiError } from '../api-error.ts';
import { listMatchingGroups, hasGroupOverage, readClaim } from './openid-claims.ts';
import { createTokenCipher } from './encrypted-tokens.ts';

type Provider = NonNullable<ApiConfig['openid']>;

/** A user who signed in at the provider and belongs to a configured group. */
export interface Person {
  readonly issuer: string;
  readonly name: string;
  readonly group: string;
  /** Further configured groups that the person is in. */
  readonly otherGroups?: readonly string[];
}

/** Sign-in with OpenID Connect Core 1.0, using the authorization code flow with PKCE. */
export interface OpenId {
  /** The provider's display name. */
  readonly name: string;
  /**
   * Starts a sign-in.
   *
   * @param returnFragment the console location to return to
   * @returns the provider's URL, and the encrypted state for the browser's cookie
   * @throws ApiError `openid.unreachable`
   */
  beginSignIn(returnFragment: string): Promise<{ readonly url: string; readonly signInToken: string }>;
  /**
   * Completes a sign-in.
   *
   * @param search the query string of the callback URL
   * @throws ApiError `openid.unreachable`, `auth.sign-in-failed`, `auth.no-group`
   */
  finishSignIn(signInToken: string, search: string): Promise<SignedIn>;
}

interface SignedIn {
  readonly person: Person;
  readonly returnFragment: string;
  /**
   * The URL that ends the provider's own session (RP-Initiated Logout). Present if that is configured and the provider
   * offers it.
   */
  readonly signOutUrl: string | undefined;
}

/** The time that a user has to complete the sign-in at the provider. */
export const SIGN_IN_MS = 15 * 60_000;
const PROVIDER_TIMEOUT_SECONDS = 10;

/** @throws PlatformError `secret.unreadable` */
export function createOpenIdSignIn({ config, definitionKeys, log }: Boot): OpenId | undefined {
  const { openid: providerConfig, publicUrl } = config.api;
  if (providerConfig === undefined || publicUrl === undefined) return undefined;
  const { issuer, scopes } = providerConfig;
  const homeUrl = `${publicUrl.replace(/\/$/, '')}/`;
  const callbackUrl = `${homeUrl}v1/session/openid/callback`;
  const tokenCipher = createTokenCipher(definitionKeys.signing, 'sign-in');
  // Fail at startup if the client secret is unreadable.
  readClientSecret(providerConfig);
  return {
    name: providerConfig.name ?? new URL(issuer).host,
    async beginSignIn(returnFragment) {
      const { buildAuthorizationUrl, randomNonce, randomPKCECodeVerifier, randomState } =
        await importOpenIdClient();
      const [state, nonce, verifier] = [randomState(), randomNonce(), randomPKCECodeVerifier()];
      const url = buildAuthorizationUrl(await discoverProvider(providerConfig), {
        redirect_uri: callbackUrl,
        scope: [...new Set(['openid', ...scopes])].join(' '),
        state,
        nonce,
        code_challenge: createHash('sha256').update(verifier).digest('base64url'),
        code_challenge_method: 'S256',
      });
      const signInToken = await tokenCipher.encrypt(
        { state, nonce, verifier, back: returnFragment },
        Date.now() + SIGN_IN_MS,
      );
      return { url: url.href, signInToken };
    },
    async finishSignIn(signInToken, search) {
      const signInState = await tokenCipher.decrypt(signInToken);
      if (signInState === undefined) throw signInExpiredError(publicUrl);
      const { state, nonce, verifier, back: returnFragment } = signInState as Record<string, string>;
      const { authorizationCodeGrant, buildEndSessionUrl } = await importOpenIdClient();
      try {
        const [client, tokenResponse] = await callTokenEndpoint(providerConfig, (each) =>
          authorizationCodeGrant(each, new URL(`${callbackUrl}${search}`), {
            expectedState: state!,
            expectedNonce: nonce!,
            pkceCodeVerifier: verifier!,
            idTokenExpected: true,
          }),
        );
        const claims = await addUserInfoIfGroupsMissing(
          client,
          tokenResponse.claims()!,
          tokenResponse.access_token,
          providerConfig,
        );
        const [group, ...otherGroups] = listMatchingGroups(claims, config.api.openid!);
        const person = { issuer, name: chooseUserName(claims), group, otherGroups };
        log.info('A user signed in.', { ...person, subject: claims.sub });
        const signOutUrl =
          providerConfig.signOutAtProvider && client.serverMetadata().end_session_endpoint !== undefined
            ? buildEndSessionUrl(client, {
                id_token_hint: tokenResponse.id_token!,
                post_logout_redirect_uri: homeUrl,
              }).href
            : undefined;
        return { person, returnFragment: returnFragment!, signOutUrl };
      } catch (error) {
        throw error instanceof ApiError ? error : toSignInError(error, providerConfig);
      }
    },
  };
}

/** Loaded lazily, because the package slows down startup. */
const importOpenIdClient = () => import('openid-client');

function readClientSecret({ clientSecretFile }: Provider): string | undefined {
  return clientSecretFile === undefined
    ? undefined
    : readSecretSync(clientSecretFile, 'api.openid.clientSecretFile');
}

type Method = NonNullable<Provider['clientAuthentication']>;

/**
 * Makes a request to the token endpoint. Google rejects the encoding that the standard prescribes for Basic authentication, so
 * the secret is posted first. Other providers accept only the method that the client was registered with.
 */
async function callTokenEndpoint<Result>(
  provider: Provider,
  sendTokenRequest: (client: Configuration) => Promise<Result>,
): Promise<[Configuration, Result]> {
  const client = await discoverProvider(provider, provider.clientAuthentication);
  try {
    return [client, await sendTokenRequest(client)];
  } catch (error) {
    const { status, error: code } = error as { readonly status?: number; readonly error?: unknown };
    const isClientAuthRejected =
      status === 401 || code === 'invalid_client' || code === 'unauthorized_client';
    if (
      !isClientAuthRejected ||
      provider.clientAuthentication !== undefined ||
      provider.clientSecretFile === undefined
    )
      throw error;
    const basicAuthClient = await discoverProvider(provider, 'client_secret_basic');
    return [basicAuthClient, await sendTokenRequest(basicAuthClient)];
  }
}

/** Reads the provider's metadata. People sign in rarely, so it is not cached. */
async function discoverProvider(provider: Provider, method?: Method): Promise<Configuration> {
  // oxlint-disable-next-line typescript/no-deprecated -- marked as deprecated only to make its use stand out
  const { allowInsecureRequests, ClientSecretBasic, ClientSecretPost, customFetch, discovery, None } =
    await importOpenIdClient();
  const { issuer, clientId } = provider;
  const secret = readClientSecret(provider);
  const authenticateWithSecret: ClientAuth = (server, ...rest) => {
    const offersPost = server.token_endpoint_auth_methods_supported?.includes('client_secret_post') === true;
    const sendsSecretInBody = method === undefined ? offersPost : method === 'client_secret_post';
    (sendsSecretInBody ? ClientSecretPost(secret) : ClientSecretBasic(secret))(server, ...rest);
  };
  // The configuration allows an http: issuer only on loopback.
  const discoveryHooks = issuer.startsWith('http:') ? [allowInsecureRequests] : [];
  try {
    return await discovery(
      new URL(issuer),
      clientId,
      {},
      secret === undefined ? None() : authenticateWithSecret,
      {
        timeout: PROVIDER_TIMEOUT_SECONDS,
        execute: discoveryHooks,
        [customFetch]: (url: string, request: object) => outboundFetch(url, request),
      },
    );
  } catch (cause) {
    throw providerUnavailableError(provider, cause);
  }
}

/** Adds the claims of the UserInfo endpoint, because some providers report groups only there. */
async function addUserInfoIfGroupsMissing(
  client: Configuration,
  claims: IDToken,
  accessToken: string,
  { groupsClaim }: Provider,
): Promise<IDToken> {
  const tokenReportsGroups =
    readClaim(claims, groupsClaim) !== undefined || hasGroupOverage(claims, groupsClaim);
  if (tokenReportsGroups || client.serverMetadata().userinfo_endpoint === undefined) {
    return claims;
  }
  const { fetchUserInfo } = await importOpenIdClient();
  return { ...claims, ...(await fetchUserInfo(client, accessToken, claims.sub)) };
}

const MAX_USER_NAME_LENGTH = 100;

/**
 * The user's name for logs and events. It always has an `@`, so it cannot collide with the name of an API
 * key.
 */
function chooseUserName({
  iss,
  sub,
  email,
  email_verified: isEmailVerified,
  preferred_username: preferredUsername,
}: IDToken): string {
  if (typeof email === 'string' && email.includes('@') && isEmailVerified !== false) {
    return email.slice(0, MAX_USER_NAME_LENGTH);
  }
  const name = typeof preferredUsername === 'string' && preferredUsername !== '' ? preferredUsername : sub;
  return (name.includes('@') ? name : `${name}@${new URL(iss).host}`).slice(0, MAX_USER_NAME_LENGTH);
}

function signInExpiredError(publicUrl: string): ApiError {
  return new ApiError('auth.sign-in-failed', 'This sign-in has expired, or was started in another browser.', {
    advice: `Start again at ${publicUrl}.`,
  });
}

const ADVICE = new Map([
  [
    'invalid_scope',
    'Ask the operator of etcd-kloset to remove the unsupported scope from api.openid.scopes.',
  ],
  [
    'invalid_client',
    'Ask the operator of etcd-kloset to check clientId, clientSecretFile and clientAuthentication in api.openid.',
  ],
]);

function toSignInError(cause: unknown, provider: Provider): ApiError {
  // An OAuth error from the provider has a code, such as access_denied.
  const { error } = cause as { readonly error?: unknown };
  if (typeof error !== 'string') return providerUnavailableError(provider, cause);
  return new ApiError('auth.sign-in-failed', `The provider refused the sign-in: ${error}.`, {
    advice: ADVICE.get(error) ?? 'Try again. See the API log for details.',
    cause,
  });
}

function providerUnavailableError({ issuer }: Provider, cause: unknown): ApiError {
  return new ApiError(
    'openid.unreachable',
    `The identity provider ${new URL(issuer).host} is unavailable or sent an invalid response.`,
    {
      advice: 'Try again soon, or sign in with an API key. See the API log for details.',
      retryable: true,
      cause,
    },
  );
}
