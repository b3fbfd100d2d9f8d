import type { StatusReport } from '../client/index.ts';

/** Releases up to 0.1.0 build 4 report no flags, so theirs are inferred from the rest of their status. */
export function inferredFlags({ profile, backup }: StatusReport): readonly string[] {
  return [
    ...(profile?.certificateEndsAt ? ['--cert FILE', '--key FILE'] : []),
    ...(backup ? ['--backup-every TIME', '--backup-to DESTINATION'] : []),
    ...(profile?.dashboard ? ['--http HOST:PORT'] : []),
  ];
}
