/** Whether a fault affects the packets from one host to another. */
export type Route = (from: string, to: string) => boolean;

/** Everything that a host sends or receives. */
export function routesOf(host: string): Route {
  return (from, to) => from === host || to === host;
}

/** Limits the bandwidth of routes. Where several limits apply, the lowest one counts. */
export class Bottlenecks {
  readonly #active = new Set<{ readonly route: Route; readonly bytesPerMs: number }>();

  /** Returns a function that ends the limit. */
  begin(route: Route, bytesPerMs: number): () => void {
    const bottleneck = { route, bytesPerMs };
    this.#active.add(bottleneck);
    return () => this.#active.delete(bottleneck);
  }

  /** Infinity = unlimited, as within one host. */
  bytesPerMs(from: string, to: string): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const { route, bytesPerMs } of this.#active) {
      if (from !== to && route(from, to)) lowest = Math.min(lowest, bytesPerMs);
    }
    return lowest;
  }

  clear(): void {
    this.#active.clear();
  }
}
