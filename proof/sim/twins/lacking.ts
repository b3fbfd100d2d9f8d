import type { NodeServices } from '../../../src/core/node/index.ts';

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
