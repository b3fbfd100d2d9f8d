export { type Affinity, affinityOf, isKept } from './affinity.ts';
export { converterFor } from './converter.ts';
export { fileSource, holdsTimes } from './file-source.ts';
export {
  FORMATS,
  type Format,
  parseStores,
  parseTimeZone,
  parseTool,
  type Settings,
  TOOL_HABITS,
  TOOLS,
  type Tool,
  VALUE_OPTIONS,
} from './settings.ts';
export {
  type Converter,
  type Count,
  type Kind,
  type OpenChoice,
  type Source,
  ValueRefusal,
} from './types.ts';
