const FAILURES_SHOWN = 5;

/**
 * Sends requests at a constant rate, whether or not earlier ones were answered, unless `visitorsMax` users are waiting. Each
 * goes to the next instance that is up, has a deadline, and is never retried. A response with the wrong content also counts
 * as a failure.
 */
export class Load {
  requests = 0;
  failed = 0;
  slowestMs = 0;
  #instances;
  #deadlineMs;
  #onFailure;
  #timer;
  #turn = 0;
  #users = [];
  #running = new Set();

  /** @param {import('./instance.mjs').Instance[]} instances */
  constructor(
    instances,
    { perSecond, deadlineMs, visitorsMax = Number.POSITIVE_INFINITY },
    onFailure,
  ) {
    this.#instances = instances;
    this.#deadlineMs = deadlineMs;
    this.#onFailure = onFailure;
    this.#timer = setInterval(() => {
      if (this.#running.size >= visitorsMax) return;
      const one = this.#visit().finally(() => this.#running.delete(one));
      this.#running.add(one);
    }, 1000 / perSecond);
  }

  async stop() {
    clearInterval(this.#timer);
    await Promise.all(this.#running);
  }

  /** Simulates one user, who signs up, or returns and places an order. A returning user may be served by any release. */
  async #visit() {
    const n = this.#turn++;
    if (n % 3 === 0 || this.#users.length === 0) {
      const [first, last] = [`First${n}`, `Last${n}`];
      const user = { email: `${n}@example.org`, first, last };
      const made = await this.#request('POST', '/users', user, ({ id }) => id > 0);
      if (made !== undefined) this.#users.push({ id: made.id, name: `${first} ${last}`, cents: 0 });
      return;
    }
    // Nobody else touches a user meanwhile, so the sums can be checked.
    const [user] = this.#users.splice((n * 7919) % this.#users.length, 1);
    await this.#request(
      'GET',
      `/users/${user.id}`,
      undefined,
      (found) => found?.name === user.name,
    );
    const cents = 1 + (n % 9999);
    const order = await this.#request(
      'POST',
      '/orders',
      { user: user.id, cents },
      ({ id }) => id > 0,
    );
    // After a failed request, it is unknown whether the order was stored.
    if (order === undefined) return;
    user.cents += cents;
    await this.#request(
      'GET',
      `/users/${user.id}/total`,
      undefined,
      (sum) => sum.cents === user.cents,
    );
    this.#users.push(user);
  }

  /** Returns the response, or undefined if the request failed. */
  async #request(method, path, body, isRight) {
    const up = this.#instances.filter((instance) => instance.up);
    const instance = up[this.requests % up.length];
    const began = performance.now();
    this.requests++;
    if (instance !== undefined) instance.openRequests++;
    try {
      const response = await fetch(instance.url + path, {
        method,
        body: body === undefined ? null : JSON.stringify(body),
        signal: AbortSignal.timeout(this.#deadlineMs),
      });
      const answer = await response.json();
      const tookMs = performance.now() - began;
      this.slowestMs = Math.max(this.slowestMs, tookMs);
      // A signal may be late, or be collected as garbage before it fires.
      if (tookMs > this.#deadlineMs) throw new Error(`took ${Math.round(tookMs)} ms`);
      if (response.ok && isRight(answer)) return answer;
      throw new Error(`${response.status} ${JSON.stringify(answer)}`);
    } catch (error) {
      this.failed++;
      const cause = error.cause === undefined ? '' : ` (${error.cause.message})`;
      const told = `${method} ${path} at ${instance?.name} (${instance?.release}): ${error.message}${cause}`;
      if (this.failed <= FAILURES_SHOWN) this.#onFailure(told);
      return undefined;
    } finally {
      if (instance !== undefined) instance.openRequests--;
    }
  }
}
