export { DumpedIndex, type ExternalIndex } from './dumped-index.ts';
export {
  directoryAddress,
  type Identity,
  INFO,
  readIdentity,
  readText,
  removeText,
  replaceText,
  writeIdentity,
} from './identity.ts';
export { IGNORE_FILE } from './ignore-file.ts';
export { clearFlag, forgetWaiting, readFlags, setFlag } from './join-flags.ts';
export { diskFailure, LockedDisk, openDirectory } from './locked-disk.ts';
export { checkReachable } from './reachable-address.ts';
export { restoreOwnership } from './restore-ownership.ts';
export { scratchFailure } from './scratch-database.ts';
export { requireInstalled, shippedFile, startThread } from './shipped-file.ts';
export {
  createEngine,
  engineOptions,
  type SqliteSettings,
  sharedEngine,
  sqliteSettings,
  withEngine,
} from './sqlite.ts';
export { refuseUnfinished, restoreInto } from './unfinished-restore.ts';
export { parseYaml, stringifyYaml } from './yaml-text.ts';
