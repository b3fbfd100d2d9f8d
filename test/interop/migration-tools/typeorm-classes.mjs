/* TypeORM's migrations as classes, which get its own runner instead of a `handle`. */
export { corrected, generate, kinds, migrate, turnsKeysOff, up } from './typeorm.mjs';

export const hasClasses = true;
export const isSameIfLenient = () => true;
