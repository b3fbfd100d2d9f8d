import { healthChecks } from 'quorate';
import { database } from '../../db';

/** Whether the load balancer may send requests to this instance. */
export const GET = healthChecks(database);
