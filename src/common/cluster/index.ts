export * from './archive-comparison.ts';
export * from './changed-databases.ts';
export * from './member-health.ts';
export * from './raft-configuration-codec.ts';
export * from './raft-messages.ts';
export * from './replacement-advice.ts';
export * from './startup-progress-request.ts';
export * from './stored-pages.ts';
