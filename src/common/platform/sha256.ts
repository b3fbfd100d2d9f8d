import { createHash } from 'node:crypto';
import type { HashFactory } from '../base/index.ts';

export const sha256: HashFactory = () => createHash('sha256');
