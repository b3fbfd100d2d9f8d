export { openQueues } from './queues.ts';
export { queueStatementFor } from './transactions.ts';
