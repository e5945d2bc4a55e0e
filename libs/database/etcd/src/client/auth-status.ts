import { type Session } from './auth-session.ts';
import { decodeHeader, createEmptyHeader, type Method, type WithHeader } from './wire/messages.ts';
import { encodeMessage, readFields } from './wire/protobuf.ts';

export interface AuthStatus {
  readonly enabled: boolean;
  /** The auth revision, which etcd increases whenever a user, a role or a password changes. */
  readonly revision: number;
  readonly users: readonly string[];
}

/** An entry of etcd's bucket `authUsers`. */
export interface AuthUser {
  readonly name: string;
  /** A bcrypt hash. It is empty for a user who only has a certificate. */
  readonly passwordHash: string;
  readonly roles: readonly string[];
}

/** Reads the cluster's authentication status. It needs a quorum, etcd 3.5, and the role `root` if authentication is enabled. */
export async function readAuthStatus(session: Session): Promise<AuthStatus> {
  return { ...(await readAuthSetting(session)), users: await listUserOrRoleNames(session, USER_LIST) };
}

/** Like {@link readAuthStatus}, in one request. */
export async function readAuthSetting(session: Session): Promise<Omit<AuthStatus, 'users'>> {
  const callSettings = { requireLeader: true };
  const { enabled, revision } = await session.callAnyEndpoint(
    'read the auth status',
    AUTH_STATUS,
    undefined,
    callSettings,
  );
  return { enabled, revision };
}

export async function hasUsersOrRoles(session: Session): Promise<boolean> {
  return (
    (await listUserOrRoleNames(session, USER_LIST)).length > 0 ||
    (await listUserOrRoleNames(session, ROLE_LIST)).length > 0
  );
}

/** Decodes an authpb.User: 1 name, 2 password, 3 roles. */
export function decodeAuthUser(message: Uint8Array): AuthUser {
  const user = { name: '', passwordHash: '', roles: [] as string[] };
  readFields(message, {
    bytes(field, value) {
      const text = Buffer.from(value).toString();
      if (field === 1) user.name = text;
      else if (field === 2) user.passwordHash = text;
      else if (field === 3) user.roles.push(text);
    },
  });
  return user;
}

type ListMethod = Method<undefined, WithHeader & { names: string[] }>;

const USER_LIST = defineListMethod('/etcdserverpb.Auth/UserList');
const ROLE_LIST = defineListMethod('/etcdserverpb.Auth/RoleList');

const AUTH_STATUS: Method<undefined, WithHeader & Omit<AuthStatus, 'users'>> = {
  path: '/etcdserverpb.Auth/AuthStatus',
  encode: () => encodeMessage([]),
  decode(message) {
    const response = { header: createEmptyHeader(), enabled: false, revision: 0 };
    readFields(message, {
      varint(field, value) {
        if (field === 2) response.enabled = value !== 0n;
        else if (field === 3) response.revision = Number(value);
      },
      bytes(field, value) {
        if (field === 1) response.header = decodeHeader(value);
      },
    });
    return response;
  },
};

async function listUserOrRoleNames(session: Session, method: ListMethod): Promise<string[]> {
  return (await session.callAnyEndpoint('list users', method, undefined, { requireLeader: true })).names;
}

function defineListMethod(path: string): ListMethod {
  return {
    path,
    maxResponseBytes: 16 * 1024 * 1024,
    encode: () => encodeMessage([]),
    decode(message) {
      const response = { header: createEmptyHeader(), names: [] as string[] };
      readFields(message, {
        bytes(field, value) {
          if (field === 1) response.header = decodeHeader(value);
          else if (field === 2) response.names.push(Buffer.from(value).toString());
        },
      });
      return response;
    },
  };
}
