/* A module of its own, so that a command can load this function on demand without the rest of the library. */
export { readHostVariables } from '@etcd-kloset/hosts';
