import type { Cluster } from './cluster.ts';
import type { Instance } from './instance.ts';
import type { Reader } from './tenant.ts';

/** Reads with `db.local`, which never leaves the application's thread. */
export function applicationThread(instance: Instance): Reader {
  return {
    name: `the application's thread of ${instance.name}`,
    read: (database, sql) => instance.local(database, sql),
  };
}

/** Reads as an application that embeds the node does by default. */
export function embedded(instance: Instance): Reader {
  return {
    name: `the embedded node of ${instance.name}`,
    read: (database, sql) => instance.query(database, sql),
  };
}

/** Reads over a socket. The query begins on the consensus thread, and moves to a reader if it is long or needs the disk. */
export function remote(cluster: Cluster, instance: Instance): Reader {
  return {
    name: `the port of ${instance.name}`,
    read: (database, sql) =>
      cluster.client(database).query(sql, [], { readFrom: instance.address }),
  };
}
