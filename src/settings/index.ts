export { BACKUP_OPTIONS, backupOf, S3_OPTIONS, s3Of } from './backup-options.ts';
export { checkTokenPath, clientTokenIn } from './client-token.ts';
export {
  addressList,
  CommandInput,
  checkAddress,
  DEFAULT_ADDRESS,
  type Options,
  parseConfig,
  parseId,
  UsageError,
} from './command-input.ts';
export { HTTP_OPTIONS, httpOf, parseTokens, tokensOf } from './http-options.ts';
export {
  BACKUP_KEY_OPTION,
  contentOf,
  encryptionKeyOf,
  KEY_FILE_OPTION,
  keyFileOf,
  warnIfKeyIsWorldReadable,
} from './key-files.ts';
export { LIMIT_OPTIONS, limitsOf, sharedLimits } from './limit-options.ts';
export { bareUnitNote, KINDS, type Quantity } from './quantity.ts';
export { TLS_OPTIONS, type TlsFiles, tlsOf } from './tls-options.ts';
