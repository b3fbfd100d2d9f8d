export { type Answer, type Asked, answerOf, newestMembers, statesOf } from './answer.ts';
export { type AskStarting, askAll, askMembers, askNode } from './ask.ts';
export { type ClusterHealth, judge } from './health.ts';
export { outlookOf } from './outlook.ts';
export { rivalryOf } from './rivals.ts';
export { type Standing, standingOf } from './standing.ts';
export type { MemberHealth } from './verdict.ts';
