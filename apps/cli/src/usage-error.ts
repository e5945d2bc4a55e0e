export { UsageError } from '@etcd-kloset/errors';
