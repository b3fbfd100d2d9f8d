/** Options of `healthChecks`. */
export interface HealthChecksOptions {
  /**
   * A caller that sends one of these as `Authorization: Bearer TOKEN` is told why a check fails. Undefined and empty ones
   * are ignored, so you can pass a variable that is not always set. Default: none, and only the log has the reason.
   */
  readonly tokens?: readonly (string | undefined)[] | undefined;
}

/** The result of `healthChecks`: a Fetch handler, as Hono, Next.js, Bun and Deno take one. */
export interface HealthChecks {
  (request: Request): Promise<Response>;
  /** The same handler for the request and response of `node:http`, and so of Express. */
  readonly listener: (
    request: {
      readonly url?: string | undefined;
      readonly headers: { readonly authorization?: string | undefined };
    },
    response: {
      writeHead(status: number, headers: Record<string, string>): unknown;
      end(text: string): unknown;
    },
  ) => Promise<void>;
}
