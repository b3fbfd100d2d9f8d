import {
  DecodeError,
  flag,
  HEALTH_EVIDENCE,
  type HealthFacts,
  objectOf,
  optional,
  readJson,
} from '../../../common/base/index.ts';
import {
  decodeExtensionResponse,
  EXTENSION_VERSION,
  encodeExtensionRequest,
} from '../../../common/wire/index.ts';
import { askNode, type ProbeTarget } from '../peers/probe.ts';

const REPORT = objectOf({
  health: optional(HEALTH_EVIDENCE),
  quarantined: flag,
  diskFull: optional(flag),
});

/** What a member says of its health. Earlier releases leave out `health`. */
export type ReportedHealth = { readonly [K in keyof HealthFacts]?: HealthFacts[K] | undefined };

/** Asks a Quorate node for its status. The result is empty if the node does not answer. Never rejects. */
export async function askHealth(target: ProbeTarget): Promise<ReportedHealth> {
  const requests = [
    encodeExtensionRequest({ type: 'hello', version: EXTENSION_VERSION }),
    encodeExtensionRequest({ type: 'status', request: 1 }),
  ];
  try {
    const { answer, connection } = await askNode(target, requests, ({ type, body }) => {
      const response = decodeExtensionResponse(type, body);
      if (response.type !== 'status') return undefined;
      return readJson(response.json, REPORT, (why) => new DecodeError(why));
    });
    connection.destroy();
    return answer ?? {};
  } catch {
    return {};
  }
}
