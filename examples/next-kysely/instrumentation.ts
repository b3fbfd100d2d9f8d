/** Next.js calls this when a server starts. Without it, the node would start with the first request. */
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === 'nodejs') {
    const { open } = await import('./notes');
    try {
      const { node } = await open();
      // With this variable, Next.js lets us handle the shutdown, so that the node can hand over leadership first.
      if (process.env.NEXT_MANUAL_SIG_HANDLE) {
        const end = () => node.close().finally(() => process.exit());
        process.once('SIGTERM', end);
        process.once('SIGINT', end);
      }
    } catch (error) {
      // Exit, or the server would keep running and answer every request with an error.
      console.error(error);
      process.exit(1);
    }
  }
}
