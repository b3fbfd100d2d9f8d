import { join } from 'node:path';
import { ManualClock } from '../../../../test/support/machine/world.ts';
import { testTranscripts } from '../../../../test/support/transcripts.ts';
import { type LivenessAction, LivenessWatch } from './liveness-watch.ts';

/**
 * A connection that has just been greeted. Its commands are `relayed`, `read`, `write` (each sends a request), `unsent BYTES`,
 * `answer` (to everything) and `wait MS`. Each result has the time since the greeting, and what has happened.
 */
class Connection {
  readonly #clock = new ManualClock();
  readonly #began = this.#clock.now();
  readonly #facts = {
    isRelayed: false,
    unanswered: () => this.#unanswered,
    isNeeded: () => this.#hasWrite,
    leftToSend: () => this.#unsent,
  };
  readonly #watch = new LivenessWatch(this.#clock, this.#facts, (action) => this.#act(action));
  #unanswered = 0;
  #hasWrite = false;
  #unsent = 0;
  #events: string[] = [];
  #state = 'heard';

  constructor() {
    this.#watch.received();
    this.#watch.greeted();
  }

  run(line: string): string {
    const [command, amount] = line.split(' ');
    if (command === 'relayed') this.#facts.isRelayed = true;
    else if (command === 'unsent') this.#unsent = Number(amount);
    else if (command === 'read' || command === 'write') this.#request(command === 'write');
    else if (command === 'answer') this.#answer();
    else if (command === 'wait') this.#wait(Number(amount));
    else throw new Error(`unknown command: ${line}`);
    this.#noteState();
    return this.#events.splice(0).join('\n') || 'ok';
  }

  #request(writes: boolean): void {
    this.#watch.wanted();
    if (this.#watch.isProbing) {
      this.#note('the request waits');
      return;
    }
    this.#unanswered++;
    this.#hasWrite ||= writes;
    this.#watch.sent();
  }

  #answer(): void {
    this.#unanswered = 0;
    this.#hasWrite = false;
    this.#watch.received();
  }

  #wait(ms: number): void {
    for (let waited = 0; waited < ms; waited += 100) {
      this.#clock.advance(100);
      this.#noteState();
    }
  }

  #act(action: LivenessAction): void {
    // A stall is reported at every step, which the state shows.
    if (action !== 'report-stall') this.#note(action);
    if (action === 'probe') this.#unanswered++;
    if (action === 'give-up') this.#watch.closed();
  }

  #noteState(): void {
    const { state } = this.#watch.view;
    if (state !== this.#state) this.#note(`-> ${state}`);
    this.#state = state;
  }

  #note(event: string): void {
    this.#events.push(`${this.#clock.now() - this.#began} ${event}`);
  }
}

testTranscripts(join(import.meta.dirname, 'testdata'), () => new Connection());
