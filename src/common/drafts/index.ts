export * from './conflict.ts';
export * from './contention.ts';
export * from './draft-answer.ts';
export * from './draft-script.ts';
export * from './id-uses.ts';
export * from './same-result.ts';
export * from './step.ts';
export * from './ticket.ts';
