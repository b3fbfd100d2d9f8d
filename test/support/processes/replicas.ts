import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { QuorateNode } from '../../../dist/index.js';
import { eventually } from './processes.ts';

export const [CERT, KEY] = ['crt', 'key'].map((ending) =>
  fileURLToPath(new URL(`../../../testdata/tls/shared.${ending}`, import.meta.url)),
);
export const TLS = { cert: readFileSync(CERT), key: readFileSync(KEY) };
export const TLS_FLAGS = ['--cert', CERT, '--key', KEY];
/** For `expect.poll` on a busy machine. */
export const SOON = { timeout: 90_000, interval: 250 };

/** Waits until a replica reports that it forwards its reads, with this text in the reason. */
export async function untilForwarding(replica: QuorateNode, reason: string): Promise<void> {
  await eventually(`the reason "${reason}"`, async () => {
    const report = (await replica.status()).replica;
    if (report?.state === 'forwarding' && report.reason.includes(reason)) return true;
    throw new Error(JSON.stringify(report));
  });
}
