// Deliberate bugs in relays, through which a client reaches a member that it cannot dial.

const relay = 'core/server/relays/relay.ts';
const rights = 'core/server/relays/rights.test.ts';
const routes = 'client/links/routes/relays.test.ts';

/** @type {import('./catalogue.js').Mutant[]} */
export const relays = [
  {
    name: 'relay-answers-for-the-leader',
    rule: 'S22',
    patches: [
      [
        relay,
        'copy(onward, connection, () => {',
        `const end = connection.end.bind(connection);
        connection.end = () => {
          connection.write(encodeExtensionResponse(failed(GOODBYE_REQUEST, STOPPING)));
          end();
        };
        copy(onward, connection, () => {`,
      ],
      [
        relay,
        "import { type RelayRequest, relayHandshake } from '../../../common/wire/index.ts';",
        `import { encodeExtensionResponse, GOODBYE_REQUEST, type RelayRequest, relayHandshake } from '../../../common/wire/index.ts';
        import { failed } from '../extension/extension-session.ts';`,
      ],
    ],
    profiles: ['mixed', 'network'],
    fallback: [routes, 'a relay that dies at any byte'],
  },
  {
    name: 'relay-says-goodbye-when-it-stops',
    rule: 'S22',
    patches: [['core/server/client-connection.ts', ' || this.#isMute) return;', ') return;']],
    directed: [routes, 'a stopping relay that cannot recall'],
  },
  {
    name: 'relay-lends-its-rights',
    rule: 'S23',
    patches: [
      [
        'core/server/relays/relayed-connection.ts',
        'this.isAnonymous = request.isAnonymous;',
        'this.isAnonymous = false;',
      ],
    ],
    directed: [rights, 'has no rights until it shows its token again'],
  },
];
