import {
  acceptCompletion,
  autocompletion,
  closeBrackets,
  closeBracketsKeymap,
  completionKeymap,
} from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap, isolateHistory } from '@codemirror/commands';
import { SQLite, type SQLNamespace, sql } from '@codemirror/lang-sql';
import { bracketMatching, HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { Annotation, Compartment, EditorState, type Extension } from '@codemirror/state';
import { drawSelection, EditorView, keymap, placeholder } from '@codemirror/view';
import { tags } from '@lezer/highlight';

const COLORS = HighlightStyle.define([
  { tag: tags.keyword, color: 'var(--accent)', fontWeight: '600' },
  { tag: [tags.string, tags.special(tags.string)], color: 'var(--second)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--third)' },
  { tag: [tags.lineComment, tags.blockComment], color: 'var(--quiet)', fontStyle: 'italic' },
]);

const THEME = EditorView.theme({
  '&': { fontSize: '14px', color: 'var(--ink)' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': {
    fontFamily: 'var(--code)',
    lineHeight: '1.55',
    minHeight: '7.5em',
    maxHeight: '40vh',
  },
  '.cm-content': { caretColor: 'var(--accent)', padding: '12px 4px' },
  '.cm-cursor': { borderLeftColor: 'var(--accent)', borderLeftWidth: '2px' },
  '.cm-placeholder': { color: 'var(--quiet)' },
  '&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground':
    {
      background: 'var(--soft)',
    },
  '.cm-tooltip': {
    background: 'var(--panel)',
    color: 'var(--ink)',
    border: '1px solid var(--line)',
    borderRadius: '8px',
    overflow: 'hidden',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': { fontFamily: 'var(--code)' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { padding: '3px 10px' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': {
    background: 'var(--accent)',
    color: 'var(--panel)',
  },
});

/** Marks a change that the page has made, and not the user. */
const LOADED = Annotation.define<boolean>();

export interface EditorOptions {
  readonly run: () => void;
  /** Called when the user has edited the text. */
  readonly changed: (text: string) => void;
}

/** An SQL editor. It lives in a shadow DOM, because the page's security policy forbids styles added by scripts. */
export class SqlEditor {
  readonly #view: EditorView;
  readonly #language = new Compartment();
  readonly #extensions: Extension;
  #database: string | undefined;

  constructor(container: HTMLElement, { run, changed }: EditorOptions) {
    const root = container.shadowRoot ?? container.attachShadow({ mode: 'open' });
    const runs = (): boolean => {
      run();
      return true;
    };
    this.#extensions = [
      keymap.of([
        { key: 'Mod-Enter', run: runs },
        { key: 'Tab', run: acceptCompletion },
        ...closeBracketsKeymap,
        ...completionKeymap,
        ...historyKeymap,
        ...defaultKeymap,
      ]),
      history(),
      drawSelection(),
      bracketMatching(),
      closeBrackets(),
      autocompletion({ icons: false }),
      syntaxHighlighting(COLORS),
      THEME,
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': 'SQL' }),
      placeholder('SELECT …'),
      EditorView.updateListener.of(({ docChanged, transactions }) => {
        if (docChanged && !transactions.some((each) => each.annotation(LOADED))) changed(this.text);
      }),
    ];
    this.#view = new EditorView({ state: this.#newState(''), parent: root, root });
    this.#view.focus();
  }

  get text(): string {
    return this.#view.state.doc.toString();
  }

  /**
   * Shows the draft of a database. Undo, the selection and open suggestions start anew, so that nothing of the previous
   * draft can return. If the editor already shows this one, they stay.
   */
  open(database: string, draft: string): void {
    if (database === this.#database && draft === this.text) return;
    this.#database = database;
    this.#view.setState(this.#newState(draft, this.#language.get(this.#view.state)));
  }

  /** Replaces the text, so that Undo brings the present one back. */
  replaceUndoably(text: string): void {
    if (text === this.text) return;
    this.#view.dispatch({
      changes: { from: 0, to: this.#view.state.doc.length, insert: text },
      selection: { anchor: 0 },
      annotations: [LOADED.of(true), isolateHistory.of('full')],
    });
  }

  #newState(doc: string, language: Extension = sql({ dialect: SQLite })): EditorState {
    return EditorState.create({ doc, extensions: [this.#extensions, this.#language.of(language)] });
  }

  /** Sets the table and column names for autocompletion. */
  set schema(schema: SQLNamespace) {
    const language = sql({ dialect: SQLite, schema, upperCaseKeywords: true });
    this.#view.dispatch({ effects: this.#language.reconfigure(language) });
  }

  /** The SQL to run: the selection, or the whole text if nothing is selected. */
  get wanted(): string {
    const { state } = this.#view;
    const { from, to } = state.selection.main;
    const selected = state.sliceDoc(from, to);
    return selected.trim() === '' ? this.text : selected;
  }

  destroy(): void {
    this.#view.destroy();
  }
}
