export * from './budget.ts';
export * from './capacity.ts';
export * from './required-rights.ts';
export * from './revocations.ts';
export * from './rights.ts';
