// Arranges everything that the package exports on the pages of the API reference.
import { slug } from '../slug.js';
import { describe, describeCall } from './declarations.js';
import { declarationOf, entryPoints } from './exports.js';
import { blocks, code, firstMentions, table } from './markdown.js';
import { isInternal, membersOf } from './signatures.js';

/** The objects whose methods get a heading each, with the names that the manual gives their variables. */
const OBJECTS = {
  QuorateNode: 'node',
  Executor: 'db',
  Transactional: 'db',
  Database: 'db',
  Transaction: 'tx',
  Prepared: 'statement',
  Session: 'session',
  DatabaseConnection: 'connection',
  LocalReader: 'db.local',
  Lock: 'lock',
  Job: 'job',
  Queue: 'queue',
  QueueJob: 'job',
  QueueWorker: 'worker',
  Cluster: 'cluster',
  Tokens: 'cluster.tokens',
  Schema: 'schema',
  Migrations: 'migrations',
};
/** These come first on their pages. The other names follow in alphabetical order. */
const FIRST = [
  'openDatabase',
  'startNode',
  'connect',
  'migrationsFromFolder',
  'defineMigrations',
  'OpenOptions',
  'NodeOptions',
  'ConnectOptions',
  'DatabaseOptions',
  'CallOptions',
  'TransactionOptions',
  ...Object.keys(OBJECTS),
];
/** Types that a whole page describes. */
const OWN_PAGES = { KnownErrorCode: 'errors.md', Limits: 'limits.md' };
const OPTIONS = /(?:Options|Config|Schedule|Policy|Credentials)$/;

export function apiPages() {
  const entries = new Map(entryPoints());
  const items = [...entries.get('quorate')]
    .filter(([, { parts }]) => !parts.some(isInternal))
    .map(([name, declaration]) => ({ name, declaration, page: pageOf(name, declaration) }))
    .sort((a, b) => rank(a.name) - rank(b.name) || (a.name < b.name ? -1 : 1));
  const addresses = new Map(
    items.map(({ name, declaration, page }) => [
      declaration,
      OWN_PAGES[name] ?? `${page}#${slug(name)}`,
    ]),
  );
  const scopeOf = ({ file }) => ({
    file,
    linkTo: (name) => addresses.get(declarationOf(file.path, name)),
  });
  const partsOf = (page) => {
    const own = items.filter((item) => item.page === page);
    return {
      API: blocks(
        contents(own),
        own.map((item) => section(scopeOf(item.declaration), item)),
      ),
    };
  };
  const adapters = [...entries].filter(
    ([name, exports]) => name !== 'quorate' && name !== 'quorate/client' && exports.size > 0,
  );
  const once = firstMentions();
  return {
    'api.md': partsOf('api.md'),
    'api-migrations.md': partsOf('api-migrations.md'),
    'api-types.md': partsOf('api-types.md'),
    'options.md': partsOf('options.md'),
    'api-adapters.md': {
      API: blocks(
        adapters.map(([name]) => linkToHeading(name)).join(',\n'),
        adapters.map(([name, exports]) => adapterSection(scopeOf, name, exports, once)),
      ),
    },
  };
}

function rank(name) {
  return FIRST.includes(name) ? FIRST.indexOf(name) : FIRST.length;
}

function isValue({ parts }) {
  return parts.some(({ node }) => !/^TS(?:Interface|TypeAlias)/.test(node.type));
}

function pageOf(name, declaration) {
  if (name in OWN_PAGES) return OWN_PAGES[name];
  if (OPTIONS.test(name)) return 'options.md';
  if (!isValue(declaration) && !(name in OBJECTS)) return 'api-types.md';
  return /migration|schema/.test(declaration.file.path) ? 'api-migrations.md' : 'api.md';
}

function linkToHeading(heading) {
  return `[${code(heading)}](#${slug(heading)})`;
}

/** Returns the properties of one of `OBJECTS`, and the overloads of its methods under names such as `db.query`. */
function objectMembers({ name, declaration: { file, parts } }) {
  const members = membersOf(file, parts[0].node);
  const methods = new Map();
  for (const member of members.filter(({ isCall }) => isCall)) {
    const call = `${OBJECTS[name]}.${member.name}`;
    methods.set(call, [...(methods.get(call) ?? []), member]);
  }
  return { properties: members.filter(({ isCall }) => !isCall), methods };
}

function contents(items) {
  const others = items.filter(({ name }) => !(name in OBJECTS));
  const objects = items
    .filter(({ name }) => name in OBJECTS)
    .map((item) => [
      linkToHeading(item.name),
      [...objectMembers(item).methods.keys()].map(linkToHeading).join(', '),
    ]);
  return [
    others.map(({ name }) => linkToHeading(name)).join(',\n'),
    table(['Object', 'Methods'], objects),
  ];
}

function section(scope, item) {
  const { name, declaration } = item;
  const { properties, methods = [] } = name in OBJECTS ? objectMembers(item) : {};
  return [
    `## ${name}`,
    describe(scope, name, declaration.parts, properties),
    [...methods].map(([call, overloads]) => [`### ${call}`, describeCall(scope, call, overloads)]),
  ];
}

/** An adapter's other types repeat the interface of another package, which documents them, so they are only named. */
function adapterSection(scopeOf, entry, exports, once) {
  const names = [...exports.keys()];
  const values = names.filter((name) => isValue(exports.get(name)));
  const described = [...new Set([...values, ...names.filter((name) => OPTIONS.test(name))])];
  const others = names.filter((name) => !described.includes(name));
  return [
    `## ${entry}`,
    described.map((name) => {
      const declaration = exports.get(name);
      const scope = scopeOf(declaration);
      const whole = blocks(describe(scope, name, declaration.parts));
      const link = once(whole, entry);
      const shortening = { ...scope, shorten: (text) => once(text, entry) };
      return [`### ${name}`, link === whole ? describe(shortening, name, declaration.parts) : link];
    }),
    others.length > 0 && `${code(entry)} also exports the types ${others.map(code).join(', ')}.`,
  ];
}
