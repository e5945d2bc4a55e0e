import { isLoopbackUrl } from '@etcd-kloset/errors';
import * as z from 'zod';
import { ROLES } from '../principal.ts';
import { labelsSchema } from '../definition-schema.ts';
import {
  choiceSchema,
  durationSchema,
  filePathSchema,
  secretsSubfolderSchema,
  byteSizeSchema,
  textSchema,
  booleanSchema,
  integerSchema,
  choiceOrListSchema,
} from './scalars.ts';
import { joinKeySettings } from './join-keys-schema.ts';
import { listenSchema } from './services-schema.ts';

export const entryNameSchema = () =>
  textSchema({
    pattern: /^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/,
    patternMessage:
      'must consist of up to 64 letters, digits, dots, dashes and underscores, with a letter or a digit at both ends',
  });

const clusterLabelsSchema = labelsSchema.optional();

/** The permissions of an API key or of an OpenID Connect group. */
const permissionFields = {
  role: choiceOrListSchema(ROLES).meta({
    description:
      'One role, or a list such as `[operator, reader]`. A viewer sees clusters and backups. A requester can also request backups. An operator can also cancel and download. An admin can also change clusters. A reader is a viewer that can also read the keys and values in snapshots.',
  }),
  clusters: clusterLabelsSchema.meta({
    description: 'Limits access to clusters that have all of these labels.',
  }),
  secretsFolder: secretsSubfolderSchema()
    .optional()
    .meta({
      description:
        'The subfolder of `secrets.folder` whose files this admin may name. Default: none with `clusters`, or else the whole folder.',
      examples: ['payments'],
    }),
  keyPrefixes: z
    .array(textSchema())
    .min(1)
    .max(1000)
    .optional()
    .meta({
      description:
        'Limits a reader to etcd keys with one of these prefixes. End each with a slash, because `/registry/pods/shop` also matches the namespace `shop-2`.',
      examples: [['/registry/deployments/shop/', '/registry/configmaps/shop/']],
    }),
  showSecrets: booleanSchema()
    .optional()
    .meta({ description: 'Lets a reader request the values of Secrets, which are otherwise masked.' }),
};

const { role, ...limits } = permissionFields;
const sameAsApiKeyMeta = { description: 'The same as the setting of this name in `api.keys`.' };

const apiKey = z.strictObject({
  name: entryNameSchema().meta({ description: 'Identifies the caller in logs and events.' }),
  role,
  hash: textSchema({
    pattern: /^sha256:[0-9a-f]{64}$/,
    patternMessage: 'is not the hash of an API key: `etcd-kloset services api-key` prints one',
  }).meta({ description: 'The hash that `etcd-kloset services api-key` prints.' }),
  ...limits,
});

const joinKey = z.strictObject({ name: apiKey.shape.name, hash: apiKey.shape.hash, ...joinKeySettings });

const openid = z
  .strictObject({
    name: textSchema({ maxLength: 60 })
      .optional()
      .meta({
        description: 'The display name of the provider. Default: the host of `issuer`.',
        examples: ['Example Ltd'],
      }),
    issuer: textSchema({ findProblem: findIssuerProblem }).meta({
      description: 'The issuer URL, exactly as in the provider’s `/.well-known/openid-configuration`.',
      examples: ['https://login.example.net'],
    }),
    clientId: textSchema().meta({
      description:
        'The client id at the provider. Register `publicUrl` followed by `/v1/session/openid/callback` as the redirect URI.',
      examples: ['etcd-kloset'],
    }),
    clientSecretFile: filePathSchema()
      .optional()
      .meta({ description: 'The client secret. Default: none, for a public client.' }),
    clientAuthentication: choiceSchema(['client_secret_post', 'client_secret_basic']).optional().meta({
      description:
        'How the secret is sent. Default: `client_secret_post`, and `client_secret_basic` if the provider does not offer or accept that.',
    }),
    signOutAtProvider: booleanSchema().prefault(false).meta({
      description:
        "Signing out also ends the provider's session. Register `publicUrl` with a final slash as the redirect URI after logout.",
    }),
    scopes: z
      .array(textSchema({ pattern: /^[\x21\x23-\x5b\x5d-\x7e]+$/, patternMessage: 'is not a valid scope' }))
      .prefault(['profile', 'email'])
      .meta({
        description: 'The scopes to request besides `openid`. Some providers, such as Dex, need `groups`.',
      }),
    groupsClaim: textSchema().prefault('groups').meta({
      description:
        'The claim that lists the groups of a person, or a path to it such as `realm_access.roles`.',
    }),
    groups: z
      .array(
        z.strictObject({
          group: textSchema().meta({
            description: 'The group name as the provider reports it.',
            examples: ['etcd-admins'],
          }),
          role: role.meta(sameAsApiKeyMeta),
          clusters: limits.clusters.meta(sameAsApiKeyMeta),
          secretsFolder: limits.secretsFolder.meta(sameAsApiKeyMeta),
          keyPrefixes: limits.keyPrefixes.meta(sameAsApiKeyMeta),
          showSecrets: limits.showSecrets.meta(sameAsApiKeyMeta),
        }),
      )
      .min(1)
      .max(1000)
      .meta({
        description:
          'The permissions of each group. A person gets the roles of their first group in this list, and of their other groups that have the same `clusters`. A person in none of the groups is refused.',
      }),
  })
  .meta({ description: 'The OpenID Connect provider for signing in to the console.' });

const tls = z
  .strictObject({
    signingKeyFile: filePathSchema().meta({
      description:
        'A key from `etcd-kloset services signing-key`. With it, the API issues its own certificate, and also accepts TLS on its port.',
    }),
    hostNames: z
      .array(textSchema({ maxLength: 253, pattern: /^[a-z0-9.-]+$/, patternMessage: 'is not a DNS name' }))
      .min(1)
      .max(100)
      .meta({ description: 'The DNS names in that certificate.' }),
  })
  .meta({ description: 'TLS for the controller and its Jobs. The chart sets this.' });

export const apiSchema = z
  .strictObject({
    listen: listenSchema,
    tls: tls.optional(),
    publicUrl: textSchema({ findProblem: findUrlProblem })
      .optional()
      .meta({
        description:
          'The external URL of the API, including any path prefix of a proxy. Messages link to it, and print commands with it if the API has the owner key.',
        examples: ['https://backups.example.net'],
      }),
    trustedProxies: integerSchema(0, 10)
      .prefault(0)
      .meta({ description: 'The number of proxies in front of the API whose `X-Forwarded-For` is trusted.' }),
    keys: z.array(apiKey).max(1000).default([]).meta({ description: 'API keys.' }),
    joinKeys: z.array(joinKey).max(100).default([]).meta({
      description: 'Keys with which kubeadm clusters register themselves. They can do nothing else.',
    }),
    openid: openid.optional(),
    sessionLifetime: durationSchema('5m', '7d')
      .prefault('12h')
      .meta({ description: 'The lifetime of a browser session.' }),
    rateLimit: z
      .strictObject({
        requestsPerMinute: integerSchema(1, 1_000_000)
          .prefault(600)
          .meta({ description: 'The limit per API key.' }),
        unauthenticatedPerMinute: integerSchema(1, 1_000_000)
          .prefault(30)
          .meta({ description: 'The limit per address for requests without a valid key.' }),
      })
      .prefault({})
      .meta({ description: 'Requests over a limit are answered with 429.' }),
    quotas: z
      .strictObject({
        writesPerDay: integerSchema(1, 100_000_000)
          .prefault(5000)
          .meta({ description: 'The writes of one key for one cluster. Each 10 KiB counts as a write.' }),
        clusters: integerSchema(1, 1_000_000)
          .prefault(1000)
          .meta({ description: 'The clusters that a key with a label limit may have.' }),
      })
      .prefault({})
      .meta({ description: 'Requests over a quota are answered with 403.' }),
    bodyLimit: byteSizeSchema('1KiB', '10MiB')
      .prefault('256KiB')
      .meta({ description: 'The maximum size of a request body.' }),
    storeScan: durationSchema('2s', '1d').prefault('1m').meta({
      description: 'How often stores are scanned for snapshots from other programs, such as the CLI.',
    }),
    storeListings: integerSchema(1, 1_000_000).prefault(5).meta({
      description: 'How many clusters per store are scanned each minute. Each costs one listing.',
    }),
  })
  .meta({ description: 'The API service.' });

export function findUrlProblem(url: string): string | undefined {
  const parsedUrl = URL.parse(url);
  if (parsedUrl === null || !['http:', 'https:'].includes(parsedUrl.protocol))
    return 'is not an http:// or https:// URL';
  return parsedUrl.username !== '' || parsedUrl.password !== ''
    ? 'has a user or a password in it'
    : undefined;
}

/** The issuer must use HTTPS unless it is on loopback, because its responses decide who a user is. */
function findIssuerProblem(url: string): string | undefined {
  const problem = findUrlProblem(url);
  if (problem !== undefined) return problem;
  const parsedUrl = new URL(url);
  const { protocol, search, hash } = parsedUrl;
  if (search !== '' || hash !== '') return 'has a query or a fragment, which an issuer must not have';
  return protocol === 'https:' || isLoopbackUrl(parsedUrl) ? undefined : 'does not begin with https://';
}
