import { caseVariants } from '../../../common/unicode/index.ts';
import { advanced, type Counts, hasEnough, type Repetition, withZero } from './regexp-counts.ts';
import {
  type Anchor,
  type CharacterClass,
  type CharacterSet,
  type Pattern,
  parsePattern,
  patternError,
  WORD,
} from './regexp-syntax.ts';

/** Limits the length of a pattern, and its size with the repetitions written out. That bounds the work for one character. */
const SIZE_MAX = 10_000;
/** A matcher forgets its states when they take about this many words of memory, besides one state for each node. */
const CACHE_WORDS_MAX = 100_000;
const STATE_WORDS = 160;
const NODE_WORDS = 32;
const RANGE_WORDS = 10;
const TRANSITION_WORDS = 4;
/** Work is counted in characters that take a known transition. Compiling or visiting a node takes as long as this many. */
const NODE_WORK = 16;
/** The work on a long text is reported after every so many characters. */
const REPORT_CHARACTERS = 4096;
/** Stands for the end of the text. */
const END = -1;
const ASCII = 128;

/** What is on one side of a position in the text. */
type Side = 'edge' | 'word' | 'other';

/** A node of the automaton. It leads to all of `next`, provided that its test matches. */
interface Node {
  readonly id: number;
  readonly test: CharacterSet | Anchor | undefined;
  readonly next: Node[];
  /** Set if the node stands for all repetitions of its set, which a state then counts. */
  readonly repetition?: Repetition;
}

interface Counter extends Node {
  readonly test: CharacterSet;
  readonly repetition: Repetition;
}

/** A state, or once that is certain, whether the text matches. */
type Successor = State | boolean;

/** All nodes that the text so far has reached. */
interface State {
  readonly nodes: readonly Node[];
  readonly counters: readonly (readonly [Counter, Counts])[];
  readonly before: Side;
  /** The known successors for END and the ASCII characters, at their code plus one. */
  readonly ascii: (Successor | undefined)[];
  readonly others: Map<number, Successor>;
}

/** Is told of the work that a match has done since the last call. It may throw, or use the same matcher for another text. */
export type ReportWork = (work: number) => void;

/**
 * Decides whether a text contains a match, one character at a time and without backtracking. So the time is linear in the
 * text's length, and the caller can stop after any character, which JavaScript's RegExp does not allow.
 */
export class Matcher {
  readonly #ignoresCase: boolean;
  readonly #matched: Node = { id: 0, test: undefined, next: [] };
  readonly #first: Node;
  readonly #states = new Map<string, State>();
  #start: State;
  #cacheWords = 0;
  #size = 0;

  /** Throws SqlError for a pattern that is invalid, too large or not supported. */
  constructor(source: string, report: ReportWork) {
    if (source.length > SIZE_MAX) throw patternError(`it has more than ${SIZE_MAX} characters`);
    const { pattern, ignoresCase } = parsePattern(source);
    this.#ignoresCase = ignoresCase;
    this.#first = this.#compile(pattern, this.#matched);
    this.#start = this.#stateOf([], [], 'edge');
    report((source.length + this.#size) * NODE_WORK);
  }

  /** Returns about how many words of memory it takes. */
  words(): number {
    return this.#cacheWords + this.#size * NODE_WORDS;
  }

  test(text: string, report: ReportWork): boolean {
    let state: Successor = this.#start;
    let unreported = 0;
    for (let at = 0; typeof state !== 'boolean'; at++) {
      const code = at < text.length ? (text.codePointAt(at) ?? END) : END;
      if (code > 0xffff) at++;
      const known: Successor | undefined =
        code < ASCII ? state.ascii[code + 1] : state.others.get(code);
      state = known ?? this.#learn(state, code, report);
      if (++unreported < REPORT_CHARACTERS) continue;
      report(unreported);
      unreported = 0;
    }
    report(unreported);
    return state;
  }

  #node(next: Node[], test?: Node['test'], size = 1): Node {
    this.#size += size;
    if (this.#size > SIZE_MAX)
      throw patternError('it is too large with its repetitions written out: lower their counts');
    return { id: this.#size, test, next };
  }

  /** Returns the node from which `pattern` leads to `next`. Whatever can be repeated adds a node, which bounds the time. */
  #compile(pattern: Pattern, next: Node): Node {
    switch (pattern.kind) {
      case 'sequence':
        return pattern.items.reduceRight((after, item) => this.#compile(item, after), next);
      case 'choice':
        return this.#node(pattern.items.map((item) => this.#alternative(item, next)));
      case 'repeat':
        return this.#repeat(pattern, next);
      default:
        return this.#node([next], pattern);
    }
  }

  /** An empty alternative gets a node too, so that the size also bounds the number of links. */
  #alternative(item: Pattern, next: Node): Node {
    const first = this.#compile(item, next);
    return first === next ? this.#node([next]) : first;
  }

  #repeat({ item, min, max }: Extract<Pattern, { kind: 'repeat' }>, next: Node): Node {
    if (item.kind === 'set') {
      const size = 1 + (max === Infinity ? min : max);
      return { ...this.#node([next], item, size), repetition: { min, max } };
    }
    let first = this.#node([next]);
    if (max === Infinity) first.next.push(this.#compile(item, first));
    else for (let i = min; i < max; i++) first = this.#node([this.#compile(item, first), next]);
    for (let i = 0; i < min; i++) first = this.#compile(item, first);
    return first;
  }

  #stateOf(nodes: State['nodes'], counters: State['counters'], before: Side): State {
    const counted = counters.map(([{ id }, counts]) => `${id}:${counts.join()}`);
    const name = `${before} ${nodes.map(({ id }) => id).join()} ${counted.join(' ')}`;
    const known = this.#states.get(name);
    if (known !== undefined) return known;
    const state: State = {
      nodes,
      counters,
      before,
      ascii: new Array(ASCII + 1),
      others: new Map(),
    };
    this.#states.set(name, state);
    this.#cacheWords += STATE_WORDS + 2 * nodes.length + RANGE_WORDS * rangesIn(counters);
    return state;
  }

  /** Computes the successor of a state for a character or END, and remembers it. */
  #learn(state: State, code: number, report: ReportWork): Successor {
    if (this.#cacheWords > CACHE_WORDS_MAX + this.#size * STATE_WORDS) {
      this.#states.clear();
      this.#cacheWords = 0;
      this.#start = this.#stateOf([], [], 'edge');
    }
    const character = new Character(code, this.#ignoresCase);
    // A match may begin at any position. The loop also visits the nodes that it adds.
    const reached = new Set([this.#first, ...state.nodes]);
    const counting = new Map(state.counters);
    for (const [{ next, repetition }, counts] of counting)
      if (hasEnough(counts, repetition)) reached.add(next[0]);
    const after = new Set<Node>();
    for (const node of reached) {
      const { test, next } = node;
      if (isCounter(node)) {
        counting.set(node, withZero(counting.get(node)));
        if (node.repetition.min === 0) reached.add(next[0]);
      } else if (test?.kind === 'set') {
        if (character.isIn(test)) after.add(next[0]);
      } else if (test === undefined || holds(test, state.before, character.side)) {
        for (const each of next) reached.add(each);
      }
    }
    const nodes = [...after].sort((one, other) => one.id - other.id);
    const counters = countersAfter(counting, character);
    const successor =
      reached.has(this.#matched) ||
      (code !== END && this.#stateOf(nodes, counters, character.side));
    if (code < ASCII) state.ascii[code + 1] = successor;
    else {
      state.others.set(code, successor);
      this.#cacheWords += TRANSITION_WORDS;
    }
    const visited = reached.size + rangesIn(state.counters) + character.classesTested;
    report((visited + TRANSITION_WORDS) * NODE_WORK);
    return successor;
  }
}

/** One character of a text, or END. It is tested once for each set, however often the pattern repeats that set. */
class Character {
  readonly side: Side;
  classesTested = 0;
  readonly #variants: readonly number[];
  readonly #answers = new Map<CharacterSet, boolean>();

  constructor(code: number, ignoresCase: boolean) {
    this.#variants = ignoresCase ? caseVariants(code) : [code];
    if (code === END) this.side = 'edge';
    else this.side = this.#isWithin(WORD) ? 'word' : 'other';
  }

  isIn(set: CharacterSet): boolean {
    const known = this.#answers.get(set);
    if (known !== undefined) return known;
    const { classes } = set;
    const isListed = classes.some(({ ranges, isNegated }) => this.#isWithin(ranges) !== isNegated);
    this.classesTested += classes.length;
    this.#answers.set(set, isListed !== set.isNegated);
    return isListed !== set.isNegated;
  }

  #isWithin(ranges: CharacterClass['ranges']): boolean {
    return this.#variants.some((code) =>
      ranges.some(([first, last]) => code >= first && code <= last),
    );
  }
}

function isCounter(node: Node): node is Counter {
  return node.repetition !== undefined;
}

function countersAfter(
  counting: ReadonlyMap<Counter, Counts>,
  character: Character,
): State['counters'] {
  const counters: [Counter, Counts][] = [];
  for (const [counter, counts] of counting) {
    const after = character.isIn(counter.test) ? advanced(counts, counter.repetition) : [];
    if (after.length > 0) counters.push([counter, after]);
  }
  return counters.sort(([one], [other]) => one.id - other.id);
}

function rangesIn(counters: State['counters']): number {
  return counters.reduce((sum, [, counts]) => sum + counts.length, 0);
}

function holds({ kind }: Anchor, before: Side, after: Side): boolean {
  if (kind === '^') return before === 'edge';
  if (kind === '$') return after === 'edge';
  const isBoundary = (before === 'word') !== (after === 'word');
  return isBoundary === (kind === '\\b');
}
