// Finds the mutants that do not compile. Such a mutant could fail a test because it is nonsense, not because of its bug.
import { join, resolve } from 'node:path';
import { createFileSystemLayer } from 'typescript/fs';
import { API } from 'typescript/sync';
import { editsOf, mutated } from './catalogue.js';

/** @typedef {import('./catalogue.js').Mutant} Mutant */

const overlap = (a, b) => a.file === b.file && a.start < b.end && b.start < a.end;

/** Divides mutants into a few groups, in each of which all patches can be applied together. */
function groupsOf(mutants, source) {
  const groups = [];
  for (const mutant of mutants) {
    const edits = editsOf(mutant, source);
    const fits = (group) => !group.edits.some((a) => edits.some((b) => overlap(a, b)));
    if (!groups.some(fits)) groups.push({ members: [], edits: [] });
    const group = groups.find(fits);
    group.members.push(mutant);
    group.edits.push(...edits);
  }
  return groups.map(({ members }) => members);
}

/** The type checker, which sees the patched files in memory and parses all others only once. */
class Checker {
  #source;
  #api;
  #unpatched;

  constructor(root) {
    this.#source = join(root, 'src');
    this.#api = new API({ cwd: root });
    this.#unpatched = this.#api.createSnapshot({
      openProjects: [join(root, 'tsconfig.build.json')],
    });
  }

  /** Returns the errors with these mutants applied: of the files that they change, or of all files. */
  errorsWith(mutants, isWhole) {
    const texts = [...mutated(mutants, this.#source)];
    const patched = texts.map(([file, text]) => [join(this.#source, file), text]);
    const files = patched.map(([file]) => file);
    const snapshot = this.#unpatched.update({
      fileSystem: createFileSystemLayer(patched),
      fileNotifications: { changed: files },
      ensurePrograms: true,
    });
    const [{ program }] = snapshot.getProjects();
    const errors = (isWhole ? [undefined] : files).flatMap((file) => [
      ...program.getSyntacticDiagnostics(file),
      ...program.getSemanticDiagnostics(file),
    ]);
    snapshot.dispose();
    // A patch may leave a name unused.
    return errors.filter(({ reportsUnnecessary }) => !reportsUnnecessary);
  }

  close() {
    this.#api.close();
  }
}

/**
 * Returns a message for each mutant that does not compile.
 * @param {readonly Mutant[]} mutants
 * @param {string} root
 * @param {boolean} isWhole whether to check the files that no mutant changes too, which takes several times as long
 * @returns {string[]}
 */
export function typeErrors(mutants, root, isWhole) {
  const source = join(root, 'src');
  const changes = ({ patches }, { fileName }) =>
    patches.some(([file]) => join(source, file) === resolve(fileName));
  const checker = new Checker(root);
  const messages = [];
  try {
    for (const group of groupsOf(mutants, source)) {
      const errors = checker.errorsWith(group, isWhole);
      // Patches that compile one by one may fail together, so each suspect is checked alone.
      for (const suspect of group.filter((each) => errors.some((error) => changes(each, error)))) {
        const [error] = checker.errorsWith([suspect], false);
        if (error !== undefined) messages.push(`${suspect.name} does not compile: ${error.text}`);
      }
      for (const error of errors.filter((each) => !group.some((mutant) => changes(mutant, each)))) {
        messages.push(`a mutant breaks ${error.fileName}: ${error.text}`);
      }
    }
  } finally {
    checker.close();
  }
  return messages;
}
