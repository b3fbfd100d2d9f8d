export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === 'nodejs') {
    await import('./db').catch((error) => {
      // Without the exit, Next.js would keep running, and answer every request with 500.
      console.error(error);
      process.exit(1);
    });
  }
}
