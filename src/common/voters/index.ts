export { ConfirmingFollowers } from './confirming-followers.ts';
export { QuestionConnection } from './question-connection.ts';
export { LATE_MS, type LinkPlatform, type VoterCallback } from './voter-link.ts';
export { VoterLinks } from './voter-links.ts';
