import * as z from 'zod';

export const CREDENTIAL_FIELDS = ['ca', 'cert', 'key', 'password', 'tunnelKey'] as const;
export type CredentialField = (typeof CREDENTIAL_FIELDS)[number];

/** A stored definition with `portForward` has the last two. */
export const STORED_CREDENTIAL_FIELDS = [...CREDENTIAL_FIELDS, 'apiServerCa', 'apiServerToken'] as const;

/** A cluster's credentials in plain text. */
export type Credentials = Readonly<Partial<Record<CredentialField, string>>>;

/** Total size of a cluster's attachments. They must also fit into one configuration object when compressed. */
export const MAX_ATTACHMENT_BYTES = 1024 * 1024;

const credentialSchema = (maxLength: number, description: string) =>
  z.string().min(1).max(maxLength).nullable().optional().meta({ description, writeOnly: true });

export const credentialsSchema = z
  .strictObject({
    ca: credentialSchema(256 * 1024, 'The CA certificates that verify the members, in PEM form.'),
    cert: credentialSchema(32 * 1024, 'The client certificate, in PEM form.'),
    key: credentialSchema(
      32 * 1024,
      'The private key of the client certificate, in PEM form, without a passphrase.',
    ),
    password: credentialSchema(1024, 'The password of `auth.user`.'),
    tunnelKey: credentialSchema(
      43,
      'The private key with which the services read through the join jobs. The API creates it when a cluster joins.',
    ),
  })
  .meta({
    id: 'ClusterCredentials',
    description:
      'Stored encrypted and never returned. An omitted field keeps its stored value, and `null` removes it. After a change of the endpoints, the user or the TLS settings, `key` and `password` must be sent again.',
  });

/** An attachment's name may have no slash and no leading dot, because it becomes a file name when the attachment is restored. */
const attachmentName = z
  .string()
  .max(255)
  .regex(/^[A-Za-z0-9_][A-Za-z0-9_.-]*$/, 'is not a file name of letters, digits, ".", "_" and "-"');

export const attachmentsSchema = z
  .array(z.strictObject({ name: attachmentName, content: z.base64().meta({ writeOnly: true }) }))
  .max(50)
  .meta({
    description:
      "Files to keep with each snapshot, in Base64, 1 MiB in total. Only the store's owner can decrypt them. If this field is omitted, the stored files are kept. An empty list removes them.",
  });

const sha256 = z.string().regex(/^[0-9a-f]{64}$/);

/** What a signed definition says about the encrypted data that is stored beside it. The digests are of the ciphertext. */
export const storedSecretsSchema = z.strictObject({
  credentials: z
    .strictObject({
      fields: z.array(z.enum(STORED_CREDENTIAL_FIELDS)),
      epoch: z.number().int().positive(),
      sha256,
      certificateExpiresAt: z.string().optional(),
    })
    .optional(),
  attachments: z.array(z.strictObject({ name: attachmentName, size: z.number().int(), sha256 })),
  hostFiles: z.strictObject({ sha256 }).optional(),
  /** The versions below this number preceded the cluster's tunnel, and are deleted with their etcd credentials. */
  obsoleteBefore: z.int().positive().optional(),
});

export type StoredSecrets = z.infer<typeof storedSecretsSchema>;
