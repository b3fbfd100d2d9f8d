import { LIMITS } from '../../../src/common/base/index.ts';
import { HELLO } from '../../../src/common/wire/index.ts';
import { encodeRequest } from '../../support/batches.ts';
import { everyRequest } from '../../support/every-request.ts';
import { HELLO_WORD, settle } from '../../support/session-harness.ts';
import { TokenServer } from '../../support/token-server.ts';
import { concat } from '../mutate.ts';
import type { Target } from '../target.ts';
import { demand, inPieces, randomOf } from './check.ts';

const SECRET = 'ab'.repeat(32);
const TOKEN = `quorate_0123456789abcdef_${SECRET}`;

/**
 * A connection with neither a certificate nor a valid token, from its first byte. It gets one failure at most, reaches
 * nothing of the node, causes one lookup at most, and is closed in time.
 */
export const anonymousTarget: Target = {
  name: 'anonymous',
  quickInputs: 200,
  corpus() {
    const hellos = [undefined, TOKEN].map((token) => encodeRequest({ ...HELLO, token }));
    return [...everyRequest('test', 2n).values(), new Uint8Array(0), hellos[1]].flatMap((request) =>
      [new Uint8Array(0), ...hellos].map((hello) => concat([HELLO_WORD, hello, request])),
    );
  },
  async run(bytes) {
    const random = randomOf(bytes);
    const at = new TokenServer();
    at.hasLeader = random.uint32() % 4 !== 0;
    const touched: string[] = [];
    for (const name of Object.getOwnPropertyNames(Object.getPrototypeOf(at.node)))
      Reflect.defineProperty(at.node, name, { value: () => touched.push(name) });
    const connection = at.accept();
    const pieces: Uint8Array[] = [];
    inPieces(bytes, random, (piece) => pieces.push(piece.slice()));
    for (const piece of pieces) {
      connection.receive(piece);
      if (random.uint32() % 8 === 0) await settle();
    }
    await settle();
    await at.clock.advance(2 * LIMITS.handshakeMs);
    const answers = connection.answers();
    demand(
      answers.length <= 1 && answers.every((each) => each.startsWith('failure')),
      `answered with ${answers}`,
    );
    demand(touched.length === 0 && at.peers === 0, `the node was reached: ${touched}`);
    demand(at.lookups <= 1, 'several tokens were tried');
    demand(connection.state === 'destroyed' && at.server.connections.size === 0, 'still open');
    demand(at.clock.timers === 0, 'a deadline is left');
    demand(
      !at.log.some((line) => line.startsWith('error') || line.includes(SECRET)),
      `logged ${at.log}`,
    );
  },
};
