import { assert, type Connection } from '../../../src/common/base/index.ts';
import {
  decodeExtensionResponse,
  EXTENSION_RESPONSE,
  encodeExtensionResponse,
  OFFERED_CONNECTIONS,
  OLD_NAMES,
  READS_FORMAT_2,
  RUNS_DRAFTS,
  SERVES_REPLICAS,
} from '../../../src/common/wire/index.ts';
import type { NodeRequest, NodeServices, NodeSession } from '../../../src/core/node/index.ts';
import { overriding } from './overriding.ts';

/**
 * Returns the services of a node that behaves on the wire as 0.1.0 build 4 does for renames and column changes.
 * It does not announce that it serves old names or replicas. As the leader it ignores the terms of a rename and of a migration without
 * a kind, which are then breaking ones, and does not know the request that begins a column change. All else is the present code.
 */
export function likeOlder(services: NodeServices): NodeServices {
  return lacking(OLD_NAMES | READS_FORMAT_2 | SERVES_REPLICAS, services, {
    execute: (request, sink) => services.execute(asOlder(request), sink),
    openSession: (options) => earlierSession(services.openSession(options)),
  });
}

/** Returns the services of a node that takes no connections from its replicas, but dials them, as 0.6.0 does. */
export function diallingReplicas(services: NodeServices): NodeServices {
  return lacking(OFFERED_CONNECTIONS, services, {
    follow: (question) =>
      services.follow({ ...question, abilities: question.abilities & ~OFFERED_CONNECTIONS }),
  });
}

/** Returns the services of a node that does not announce `abilities`, with `others` replaced as well. */
export function lacking(
  abilities: bigint,
  services: NodeServices,
  others: Partial<NodeServices> = {},
): NodeServices {
  const changed: Partial<NodeServices> = {
    ...others,
    who: (question) => {
      const answer = services.who(question);
      return { ...answer, abilities: answer.abilities & ~abilities };
    },
  };
  return new Proxy(services, {
    get: (target, name) => {
      const value: unknown = Reflect.get(changed, name) ?? Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

/** Returns a server's connection, whose answer to Hello does not announce drafts. */
export function withoutDrafts(connection: Connection): Connection {
  return withoutFeatures(RUNS_DRAFTS, connection);
}

/** Returns a server's connection, whose answer to Hello lacks these bits of the features. */
export function withoutFeatures(features: number, connection: Connection): Connection {
  let isFirst = true;
  const changed = (bytes: Uint8Array): Uint8Array => {
    const isHello = isFirst && bytes[4] === EXTENSION_RESPONSE.hello;
    isFirst = false;
    if (!isHello) return bytes;
    const end = 8 + 8 * new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true);
    const hello = decodeExtensionResponse(bytes[4], bytes.subarray(8, end));
    if (hello.type !== 'hello' || hello.features === undefined) return bytes;
    const copy = new Uint8Array(bytes);
    copy.set(encodeExtensionResponse({ ...hello, features: hello.features & ~features }));
    return copy;
  };
  const own: Partial<Connection> = {
    write: (bytes) => connection.write(changed(bytes)),
    writeAll: (chunks) => connection.writeAll(chunks.map(changed)),
  };
  return overriding(connection, own);
}

function earlierSession(session: NodeSession): NodeSession {
  return {
    get inTransaction() {
      return session.inTransaction;
    },
    submit: (request, sink) => session.submit(asOlder(request), sink),
    close: () => session.close(),
  };
}

function asOlder(request: NodeRequest): NodeRequest {
  const { work } = request;
  const hasSteps = work.action === 'draft' || work.action === 'replay';
  assert(!hasSteps, 'steps are sent to a node that has not announced drafts');
  if (work.action !== 'schema') return request;
  const { op, renames: _, auto: __, ...rest } = JSON.parse(work.json);
  const json = JSON.stringify({ op: op === 'change' ? 'unknown' : op, ...rest });
  return { ...request, work: { ...work, json } };
}
