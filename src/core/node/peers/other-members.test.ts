import { describe, expect, it } from 'vitest';
import { CALM_NETWORK, SimulatedNetwork } from '../../../../proof/sim/twins/network.ts';
import { ProcessClock, Scheduler } from '../../../../proof/sim/twins/scheduler.ts';
import { helloAnswer } from '../../../../test/support/hello-answer.ts';
import {
  type Connection,
  type Logger,
  logIndex,
  type Member,
  SeededRandom,
  term,
} from '../../../common/base/index.ts';
import {
  ABILITIES,
  encodeClientResponse,
  encodeExtensionResponse,
  RELEASE,
} from '../../../common/wire/index.ts';
import type { KnownNode } from '../../log/index.ts';
import { type AskingNode, OtherMembers } from './other-members.ts';
import type { IdentityAnswer } from './probe.ts';

const FAULTS = { ...CALM_NETWORK, latencyMs: 0.3, jitterMs: 0.2 };

/** The answer to Hello of the node with this id. */
function hello(id: bigint, release = RELEASE): Uint8Array {
  return encodeExtensionResponse(helloAnswer(id, member(id).address, { release }));
}

function unannounced(id: bigint): Uint8Array {
  return encodeExtensionResponse(helloAnswer(id, member(id).address, { release: undefined }));
}

const UNKNOWN_REQUEST = encodeClientResponse({
  type: 'failure',
  code: 1005,
  message: 'unrecognized request type',
});

function member(id: bigint): Member {
  return { id, address: `10.0.0.${id}:9000`, role: 'voter' };
}

class World {
  readonly scheduler = new Scheduler();
  readonly network = new SimulatedNetwork(this.scheduler, new SeededRandom(3), FAULTS);
  readonly heard: boolean[] = [];
  readonly log: string[] = [];
  readonly messages: string[] = [];
  readonly fatal: string[] = [];
  changes = 0;
  readonly #node: { stopping: boolean };
  readonly otherMembers: OtherMembers;
  readonly forgotten: bigint[] = [];
  readonly doubted: bigint[] = [];

  /** `remembered`: knowledge about nodes from before a restart. */
  constructor(electionTimeoutMs: number, remembered: ReadonlyMap<bigint, KnownNode> = new Map()) {
    const logger: Logger = (level, message) => {
      this.messages.push(message);
      this.log.push(level);
    };
    const network = this.network.at('10.0.0.1:9000');
    const clock = new ProcessClock(this.scheduler);
    this.#node = {
      stopping: false,
      options: { id: 1n, network, clock, logger },
      timers: { electionTimeoutMs, heartbeatMs: electionTimeoutMs / 4 },
      logFormat: { abilities: ABILITIES },
      oldCopyCheck: {
        wasAskedBy: () => true,
        question: { id: 1n, address: '10.0.0.1:9000', start: undefined },
      },
      memory: {
        recordOf: (id: bigint) => remembered.get(id),
        forgetAbilities: (id: bigint) => this.doubted.push(id),
        forget: (id: bigint) => this.forgotten.push(id),
      },
      members: [1n, 2n, 3n].map(member),
      notice: { log: (message: string) => this.messages.push(message) },
      fatal: (error: Error) => this.fatal.push(error.message),
      answered: () => undefined,
      announceMembers: () => {
        this.changes++;
        this.heard.push(this.otherMembers.allQuorate);
      },
    } as unknown as AskingNode;
    this.otherMembers = new OtherMembers(this.#node as AskingNode);
  }

  stop(): void {
    this.#node.stopping = true;
    this.otherMembers.stop();
  }

  /** A node that gives this answer to every request; undefined = it stays silent. */
  async node(
    id: bigint,
    answer: Uint8Array | undefined | (() => Uint8Array | undefined),
  ): Promise<void> {
    const { address } = member(id);
    const given = typeof answer === 'function' ? answer : () => answer;
    await this.network.at(address).listen(address, (connection: Connection) => {
      connection.start({
        data: () => {
          const bytes = given();
          if (bytes !== undefined) connection.write(bytes.slice());
        },
        close: () => undefined,
      });
    });
  }

  async run(ms: number): Promise<void> {
    const end = this.scheduler.now() + ms;
    const turn = () => new Promise((resolve) => setImmediate(resolve));
    await turn();
    while (this.scheduler.step(end)) await turn();
  }
}

function who(id: bigint, abilities: bigint): Uint8Array {
  const { address } = member(id);
  return encodeExtensionResponse({
    type: 'who',
    request: 1,
    id,
    address,
    start: undefined,
    cluster: '',
    abilities,
    term: term(1),
    lastIndex: logIndex(1),
    lastTerm: term(1),
    configuration: { members: [] },
    configurationIndex: logIndex(1),
    remembered: undefined,
  });
}

describe('a member that only the others have reached', () => {
  /** Members 2 and 3 report these abilities of member 4, which is down. */
  async function reportedAs(...reports: readonly number[]): Promise<World> {
    const world = new World(800);
    for (const [i, id] of [2n, 3n].entries()) {
      const json = JSON.stringify({ memberAbilities: { 4: reports[i] } });
      const status = encodeExtensionResponse({ type: 'status', request: 1, json });
      await world.node(id, Uint8Array.of(...hello(id), ...who(id, 7n), ...status));
    }
    world.otherMembers.configured([1n, 2n, 3n, 4n].map(member));
    world.otherMembers.follow(1n);
    await world.run(100);
    return world;
  }

  it('allows the features on which all reports agree, but is sent nothing that needs them (M32)', async () => {
    const { otherMembers } = await reportedAs(7, 3);
    expect([otherMembers.allCan(3n), otherMembers.allCan(4n)]).toEqual([true, false]);
    expect(otherMembers.programs[3]).toMatchObject({ make: 'quorate', abilities: 3n });
    expect([otherMembers.can(4n, 1n), otherMembers.isKnown(4n)]).toEqual([false, false]);
  });

  it('allows none if one report says that it may be a C node', async () => {
    const { otherMembers } = await reportedAs(7, 0);
    expect([otherMembers.allQuorate, otherMembers.allCan(1n)]).toEqual([false, false]);
    expect(otherMembers.programs[3]).toMatchObject({ make: 'unknown', presumed: 0n });
  });

  it('is judged by its own answer when it returns with fewer abilities', async () => {
    const world = await reportedAs(7, 7);
    await world.node(4n, Uint8Array.of(...hello(4n), ...who(4n, 1n)));
    await world.run(1_000);
    expect([world.otherMembers.allCan(1n), world.otherMembers.allCan(2n)]).toEqual([true, false]);
  });
});

describe('the abilities of the members', () => {
  it('are asked for again soon if only the first half of the answer has come in time', async () => {
    const world = new World(800);
    const answers = [hello(2n)];
    await world.node(2n, () => Buffer.concat(answers));
    world.otherMembers.configured([member(1n), member(2n)]);
    world.otherMembers.follow(1n);
    await world.run(1_000);
    expect(world.otherMembers.allCan(2n)).toBe(false);
    answers.push(who(2n, 3n));
    await world.run(2_000);
    expect(world.otherMembers.allCan(2n)).toBe(true);
    world.stop();
  });

  it('count only if every member has reported them', async () => {
    const world = new World(800);
    let second: readonly Uint8Array[] = [hello(2n)];
    await world.node(2n, () => Buffer.concat(second));
    await world.node(3n, Buffer.concat([hello(3n), who(3n, 7n)]));
    world.otherMembers.configured([member(1n)]);
    expect(world.otherMembers.allCan(6n)).toBe(true);
    world.otherMembers.configured([member(1n), member(2n), { ...member(3n), role: 'spare' }]);
    world.otherMembers.follow(1n);
    await world.run(5_000);
    expect(world.otherMembers.allQuorate).toBe(true);
    expect(world.otherMembers.allCan(2n)).toBe(false);
    // The member is upgraded.
    second = [hello(2n), who(2n, 3n)];
    await world.run(65_000);
    expect([world.otherMembers.allCan(2n), world.otherMembers.allCan(6n)]).toEqual([true, false]);
    world.stop();
  });

  it.each([
    ['of a release that does not know the question', Buffer.concat([hello(2n), UNKNOWN_REQUEST])],
    ['of a C node', UNKNOWN_REQUEST],
  ])('are none %s', async (_name, answer) => {
    const world = new World(3000);
    await world.node(2n, answer);
    world.otherMembers.configured([member(1n), member(2n)]);
    world.otherMembers.follow(1n);
    await world.run(5_000);
    expect(world.otherMembers.allCan(1n)).toBe(false);
    world.stop();
  });

  it.each<[string, IdentityAnswer]>([
    [
      'a node that does not tell them',
      { kind: 'quorate', id: 2n, address: member(2n).address, who: undefined },
    ],
    ['a C node', { kind: 'c' }],
  ])('are reduced as soon as %s answers at the address of a newer node', async (_name, older) => {
    const world = new World(800);
    let answer = Buffer.concat([hello(2n), who(2n, 7n)]);
    await world.node(2n, () => answer);
    const { address } = member(2n);
    world.otherMembers.configured([member(1n), member(2n)]);
    world.otherMembers.follow(1n);
    await world.run(5_000);
    expect(world.otherMembers.can(2n, 6n)).toBe(true);
    // Nor is the member itself older.
    expect(world.otherMembers.met(member(3n).address, older)).toBe(false);
    expect(world.otherMembers.met(address, { kind: 'silent' })).toBe(false);
    answer = Buffer.from(UNKNOWN_REQUEST);
    expect(world.otherMembers.met(address, older)).toBe(true);
    expect(world.otherMembers.can(2n, 1n)).toBe(false);
    await world.run(1_000);
    expect(world.otherMembers.met(address, older)).toBe(false);
    // Only a part of its answer has arrived.
    answer = Buffer.concat([hello(2n), who(2n, 7n)]);
    world.otherMembers.askInBackground(address);
    await world.run(1_000);
    expect(world.otherMembers.met(address, older)).toBe(true);
    await world.run(1_000);
    expect(world.otherMembers.can(2n, 6n)).toBe(true);
    world.stop();
  });
});

describe.each<[string, (id: bigint) => readonly Uint8Array[]]>([
  [`0.${RELEASE + 2}.0`, (id) => [hello(id, RELEASE + 2)]],
  ['0.8.0 or older', (id) => [unannounced(id), who(id, ABILITIES)]],
])('a member that runs %s', (named, answer) => {
  it('counts as down until it has another release, and stops this node only if no majority is left', async () => {
    const world = new World(800);
    const { otherMembers } = world;
    const unsupported = new Set([2n]);
    for (const id of [2n, 3n]) {
      const supported = [hello(id, RELEASE - 1), who(id, ABILITIES)];
      await world.node(id, () => Buffer.concat(unsupported.has(id) ? answer(id) : supported));
    }
    const askAll = async (): Promise<readonly bigint[]> => {
      for (const id of [2n, 3n]) {
        otherMembers.askInBackground(member(id).address);
        await world.run(100);
      }
      return [2n, 3n].filter((id) => otherMembers.unsupported.has(id));
    };
    otherMembers.configured([1n, 2n, 3n].map(member));
    expect(await askAll()).toEqual([2n]);
    expect(world.messages.join()).toContain(`${member(2n).address} runs Quorate ${named},`);
    unsupported.clear();
    unsupported.add(3n);
    expect(await askAll()).toEqual([3n]);
    expect(world.fatal).toEqual([]);
    unsupported.add(2n);
    await askAll();
    expect(world.fatal[0]).toContain('restart all members together');
    world.stop();
  });
});

describe('the programs of the members', () => {
  it('are remembered over a restart, even for a member that is down, until a C node answers in its place', async () => {
    const start = { birth: 1n, starts: 1, mark: 1n };
    const before = { start, acknowledged: logIndex(0), abilities: 3n };
    const world = new World(800, new Map([[2n, before]]));
    world.otherMembers.configured([member(1n), member(2n), member(3n)]);
    world.otherMembers.follow(1n);
    await world.run(5_000);
    expect(world.otherMembers.programs).toMatchObject([
      { id: '1', make: 'quorate', abilities: ABILITIES },
      { id: '2', make: 'quorate', abilities: 3n },
      { id: '3', make: 'unknown', abilities: 0n },
    ]);
    expect(world.forgotten).toEqual([]);
    await world.node(2n, UNKNOWN_REQUEST);
    await world.run(15_000);
    expect(world.otherMembers.programs[1]).toMatchObject({ make: 'c', abilities: 0n });
    expect(world.forgotten).toContain(2n);
    world.stop();
  });

  it.each(['leader', 'follower'])(
    'are C where a Quorate node was, if it speaks Raft after two silences in a row, also for a %s',
    async (role) => {
      const world = new World(800);
      let answer: Uint8Array | undefined = Buffer.concat([hello(2n), who(2n, 3n)]);
      await world.node(2n, () => answer);
      await world.node(3n, Buffer.concat([hello(3n), who(3n, 3n)]));
      world.otherMembers.configured([member(1n), member(2n), member(3n)]);
      if (role === 'leader') world.otherMembers.follow(1n);
      else world.otherMembers.follow(3n);
      await world.run(62_000);
      expect(world.otherMembers.can(2n, 3n)).toBe(true);
      answer = undefined;
      world.otherMembers.askInBackground(member(2n).address);
      await world.run(1_000);
      expect(world.otherMembers.can(2n, 3n)).toBe(true);
      world.otherMembers.spoke(2n);
      await world.run(75_000);
      // It is frozen, and keeps its abilities like a member that is down.
      expect(world.otherMembers.can(2n, 3n)).toBe(true);
      expect(world.otherMembers.allQuorate).toBe(true);
      expect(world.doubted).toEqual([]);
      expect(world.log).not.toContain('warn');
      world.otherMembers.spoke(2n);
      expect(world.otherMembers.programs[1]).toMatchObject({ make: 'silent', abilities: 0n });
      expect(world.otherMembers.last(2n)?.wasQuorate).toBe(true);
      expect(world.doubted).toEqual([2n]);
      // The node was only hanging.
      answer = Buffer.concat([hello(2n), who(2n, 3n)]);
      await world.run(75_000);
      expect(world.otherMembers.can(2n, 3n)).toBe(true);
      expect(world.forgotten).toEqual([]);
      world.stop();
    },
  );

  it('count as C soon after a leader finds a silent node at the address of a Quorate node', async () => {
    const world = new World(800);
    let answer: Uint8Array | undefined = Buffer.concat([hello(2n), who(2n, 3n)]);
    await world.node(2n, () => answer);
    world.otherMembers.configured([member(1n), member(2n)]);
    world.otherMembers.follow(1n);
    await world.run(1_000);
    answer = undefined;
    world.otherMembers.met(member(2n).address, { kind: 'silent' });
    // It may hang for a moment.
    await world.run(8_000);
    world.otherMembers.spoke(2n);
    expect(world.otherMembers.isC(2n)).toBe(false);
    await world.run(5_000);
    world.otherMembers.spoke(2n);
    expect(world.otherMembers.isC(2n)).toBe(true);
    world.stop();
  });

  it('are unknown after a restart if the member had become silent before', () => {
    const start = { birth: 1n, starts: 1, mark: 1n };
    const before = { start, acknowledged: logIndex(0), abilities: 0n };
    const world = new World(800, new Map([[2n, before]]));
    world.otherMembers.configured([member(1n), member(2n)]);
    expect(world.otherMembers.programs[1]?.make).toBe('unknown');
    world.stop();
  });

  it('are tracked by a follower too, which may become leader while a C node is down', async () => {
    const start = { birth: 1n, starts: 1, mark: 1n };
    const before = { start, acknowledged: logIndex(0), abilities: 3n };
    const world = new World(800, new Map([[2n, before]]));
    let asked = 0;
    await world.node(2n, () => {
      asked++;
      return UNKNOWN_REQUEST;
    });
    await world.node(3n, Buffer.concat([hello(3n), who(3n, 3n)]));
    world.otherMembers.configured([member(1n), member(2n), member(3n)]);
    world.otherMembers.follow(3n);
    await world.run(65_000);
    expect(world.forgotten).toEqual([2n]);
    expect(world.otherMembers.isC(2n)).toBe(true);
    // A change of leader is no reason to ask all members again.
    for (const leader of [0n, 3n, 0n, 3n]) world.otherMembers.follow(leader);
    await world.run(10_000);
    expect(asked).toBe(1);
    world.stop();
  });

  it('are taken for C until each has said that it is Quorate', async () => {
    const world = new World(800);
    await world.node(2n, hello(2n));
    world.otherMembers.configured([member(1n)]);
    world.otherMembers.configured([member(1n), member(2n), member(3n)]);
    expect(world.heard.at(-1)).toBe(false);
    world.otherMembers.follow(1n);
    await world.run(500);
    // The third member does not run yet.
    expect(world.heard.at(-1)).toBe(false);
    await world.node(3n, hello(3n));
    await world.run(5_000);
    expect(world.heard.at(-1)).toBe(true);
    world.otherMembers.configured([
      member(1n),
      member(2n),
      { ...member(3n), address: '10.0.0.4:9000' },
    ]);
    expect(world.otherMembers.allQuorate).toBe(false);
    world.stop();
  });

  it.each([
    ['a failure', UNKNOWN_REQUEST, ['info', 'warn']],
    ['silence', undefined, ['info']],
  ])(
    'count as C after %s, but a node warns of its short election timeout only if that is certain, and once (S16)',
    async (_name, answer, levels) => {
      const world = new World(800);
      await world.node(2n, answer);
      world.otherMembers.configured([member(1n), member(2n)]);
      world.otherMembers.follow(2n);
      await world.run(200_000);
      expect(world.otherMembers.allQuorate).toBe(false);
      expect(world.log).toEqual(levels);
      expect(world.messages.join().includes('C dqlite')).toBe(answer !== undefined);
      world.stop();
    },
  );

  it('are asked again soon after silence, which may have been a node that hung', async () => {
    const world = new World(800);
    let answer: Uint8Array | undefined;
    await world.node(2n, () => answer);
    world.otherMembers.configured([member(1n), member(2n)]);
    world.otherMembers.follow(1n);
    await world.run(5_000);
    expect(world.otherMembers.isC(2n)).toBe(true);
    expect(world.messages[0]).toMatch(/^a member has not identified itself yet/);
    answer = hello(2n);
    await world.run(11_000);
    expect(world.otherMembers.allQuorate).toBe(true);
    expect(world.messages.at(-1)).toBe(
      'a member that had not identified itself has now answered, and runs Quorate',
    );
    expect(world.messages).not.toContainEqual(expect.stringMatching(/runs C dqlite/));
    world.stop();
  });

  it('cause no warning if the election timeout is long enough for C nodes', async () => {
    const world = new World(3000);
    await world.node(2n, UNKNOWN_REQUEST);
    world.otherMembers.configured([member(1n), member(2n)]);
    world.otherMembers.follow(1n);
    await world.run(5_000);
    expect(world.log).toEqual(['info']);
    world.stop();
  });
});
