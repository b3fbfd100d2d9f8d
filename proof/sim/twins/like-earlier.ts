import { OLD_NAMES, READS_FORMAT_2 } from '../../../src/common/wire/index.ts';
import type { NodeRequest, NodeServices, NodeSession } from '../../../src/core/node/index.ts';

/**
 * Returns the services of a node that behaves on the wire as the release 1076d65c does for renames and column changes.
 * It does not announce that it serves old names. As the leader it ignores the terms of a rename and of a migration without
 * a kind, which are then breaking ones, and does not know the request that begins a column change. All else is the present code.
 */
export function likeEarlier(services: NodeServices): NodeServices {
  return lacking(OLD_NAMES | READS_FORMAT_2, services, {
    execute: (request, sink) => services.execute(asEarlier(request), sink),
    openSession: (options) => earlierSession(services.openSession(options)),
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
    get: (target, name) => Reflect.get(changed, name) ?? Reflect.get(target, name),
  });
}

function earlierSession(session: NodeSession): NodeSession {
  return {
    get inTransaction() {
      return session.inTransaction;
    },
    submit: (request, sink) => session.submit(asEarlier(request), sink),
    close: () => session.close(),
  };
}

function asEarlier(request: NodeRequest): NodeRequest {
  const { work } = request;
  if (work.action !== 'schema') return request;
  const { op, renames: _, auto: __, ...rest } = JSON.parse(work.json);
  const json = JSON.stringify({ op: op === 'change' ? 'unknown' : op, ...rest });
  return { ...request, work: { ...work, json } };
}
