/**
 * Stores named objects in a local folder, S3, Azure Blob Storage or SFTP behind one interface, `Storage`. The
 * conformance suite checks that all backends give the same guarantees. This library does not interpret object
 * contents.
 */

export {
  type ByteRange,
  type ColdObjects,
  type HistoryOptions,
  type LifecycleRule,
  type ListOptions,
  type LockReport,
  type LockState,
  type LockTerms,
  type ListedVersion,
  type ObjectHistory,
  type ObjectInfo,
  type ObjectLock,
  type ObjectVersion,
  type ObjectVersions,
  type OpenOptions,
  type RequestOptions,
  type S3Credentials,
  type Storage,
  type StorageCapabilities,
  type StorageServer,
  type ThawTier,
  type ThawParameters,
  type Warmth,
} from './storage.ts';
export { StorageError, type StorageErrorCode, isCertificateError, isStorageError } from './storage-error.ts';
export { openStorage, openStorageWithRetry, withExplicitEndpoint } from './open-storage.ts';
export { recogniseOtherToolAddress } from './other-tool-addresses.ts';
export { withRetryWarnings } from './retry-warnings.ts';
export { getHomeFolder } from './home-folder.ts';
export {
  type AddressParameter,
  findParameter,
  isFileParameter,
  listParameters,
  toSavedAddress,
  withParameters,
} from './address-parameters.ts';
export { toPortableAddress, redactUrl, describeEndpointOverride } from './addresses.ts';
export {
  createRetryRunner,
  type RetriedFailure,
  type RetryPolicy,
  wrapStorage,
  withRetry,
  withSignal,
} from './storage-wrappers.ts';
export { findFrozenClass, isColdClass, isFrozenClass, getMinimumStorageDays } from './storage-class.ts';
export {
  chownFile,
  chownRootFilesToFolderOwner,
  createFolderInheritingOwner,
  type Owner,
} from './local/file-ownership.ts';
export { type CountingStorage, withRequestCounts } from './counting-storage.ts';
export { isHidden, toNewestVersionInfo } from './object-history.ts';
export { classifyConnectionError } from './http/error-descriptions.ts';
export { viewAsOf } from './view-as-of.ts';
export { computeFirstLockEnd, DEFAULT_LOCK, LOCK_MARGIN_MS } from './lock-period.ts';
