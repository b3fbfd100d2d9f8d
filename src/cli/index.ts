export { NODE_VARIABLES, type NodeExtras, nodeExtrasOf, tokenSources } from './node-variables.ts';
