/*
 * Messages name a setting of a node by its flag, often with the option beside it: `--moved (moved: true)`, or
 * `tls (--cert, --key)`. This puts them in the terms of a process that is configured in another way.
 */
import { isError } from '../../common/base/index.ts';
import type { ConfiguredBy } from '../../common/metrics/index.ts';
import { FLAG_NAMES, type FlagNames } from './flag-names.ts';

const BY_FLAG = new Map(FLAG_NAMES.map((names) => [names.flag, names]));

/** A suggested command has flags of its own, up to the end of its clause. Only `quorate start` has those of a node. */
const COMMAND = /\bquorate (?!start\b)[a-z](?:(?![.,;:] |[)"\n]).)*/;
/** Our messages put only such values behind a flag: a URL, a word with a digit, a placeholder, or one of a few choices. */
const VALUE =
  /'[^']*'|https?:\/\/\S*\w|[\w.,:[\]-]*\d\w*|[A-Z][A-Z:-]*[A-Z]\b|(?:N|on|off|bootstrap|wait|write|read|linearizable|lease|manual)\b(?! (?:the|a|all|exactly) )/;
const FLAG = new RegExp(`(?<![\\w-])(--[a-z][a-z0-9-]*)(?: (${VALUE.source}))?`, 'g');
/** An option as it is written in JavaScript, perhaps with its value. */
const OPTION = /([a-z]\w*)(?:\.\w+)?(?:: (?:true|'\w+'))?/.source;
const OPTION_BEFORE = new RegExp(
  `\\b${OPTION} \\(((--[a-z0-9-]+)(?: \\w+|, --[a-z-]+)*)(?:, QUORATE_\\w+)?\\)`,
  'g',
);
const OPTION_BEHIND = new RegExp(`(--[a-z0-9-]+) \\(${OPTION}\\)`, 'g');

/** Returns the message with the names by which a process with that kind of configuration sets its node. */
export function inTermsOf(configuredBy: ConfiguredBy, message: string): string {
  if (configuredBy === 'flags' || !message.includes('--')) return message;
  return configuredBy === 'variables' ? withVariables(message) : withOptions(message);
}

/** Like `inTermsOf`, for an error, which it changes and returns. */
export function errorInTermsOf(configuredBy: ConfiguredBy, error: unknown): unknown {
  if (!isError(error)) return error;
  const { message, stack } = error;
  const next = inTermsOf(configuredBy, message);
  if (next === message) return error;
  return Object.assign(error, { message: next, stack: stack?.replace(message, () => next) });
}

function withVariables(message: string): string {
  return outsideCommands(message, (text) =>
    replacePairs(text, (flags) => flags.replaceAll(', ', ' and '))
      .replace(/\bquorate start (?:… )?(?=--)/g, 'the application with ')
      .replace(FLAG, (whole: string, flag: string, value: string | undefined) => {
        const names = BY_FLAG.get(flag);
        if (names === undefined) return whole;
        if (names.isSwitch) return whole.replace(flag, `${names.variable}=1`);
        return value === undefined ? names.variable : `${names.variable}=${value}`;
      }),
  );
}

/** An option may have other units and parts than its flags, so the flags stay, and a last sentence names the options. */
function withOptions(message: string): string {
  const named = new Set<FlagNames>();
  const text = outsideCommands(message, (part) => {
    for (const [, flag] of replacePairs(part, () => '').matchAll(FLAG)) {
      const names = BY_FLAG.get(flag);
      if (names !== undefined) named.add(names);
    }
    return part.replace(/\bquorate start (?:… )?(?=--)/g, 'startNode with the options for ');
  });
  if (named.size === 0) return text;
  const options = [...named].map(({ flag, option }) => `${option} for ${flag}`);
  return `${text}. With startNode, use the option ${options.join(', ')}`;
}

function outsideCommands(message: string, change: (text: string) => string): string {
  const parts = message.split(new RegExp(`(${COMMAND.source})`));
  return parts.map((part, index) => (index % 2 === 0 ? change(part) : part)).join('');
}

/** Replaces each setting that is named both ways with what `next` makes of its flags. */
function replacePairs(text: string, next: (flags: string) => string): string {
  const belongs = (flag: string, option: string): boolean => BY_FLAG.get(flag)?.option === option;
  return text
    .replace(OPTION_BEFORE, (whole: string, option: string, flags: string, first: string) =>
      belongs(first, option) ? next(flags) : whole,
    )
    .replace(OPTION_BEHIND, (whole: string, flag: string, option: string) =>
      belongs(flag, option) ? next(flag) : whole,
    );
}
