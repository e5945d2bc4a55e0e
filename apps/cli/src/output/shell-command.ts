export { formatShellCommand } from '@etcd-kloset/errors';
