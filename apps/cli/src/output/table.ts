export { formatFields, formatTable } from '@etcd-kloset/errors';
