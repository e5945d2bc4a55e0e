import {
  apiOptions,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  storeOption,
  timeOption,
} from '../options/shared-options.ts';
import { valueOption } from '../options/option.ts';
import { thawOptions } from '../options/thaw-options.ts';
import { parseWholeNumber } from '../options/value-parsers.ts';

/** Options of all commands that read keys from a snapshot. */
export const inspectOptions = {
  ...storeOption,
  ...apiOptions,
  ...clusterOption,
  revision: valueOption('N', 'use the state at this etcd revision (see `restore-points`)', parseWholeNumber),
  ...timeOption,
  ...thawOptions,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;
