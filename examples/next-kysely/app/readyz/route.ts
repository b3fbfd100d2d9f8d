import { healthChecks } from 'quorate';
import { database } from '../../db';

/** Whether a rolling deploy may go on to the next instance. */
export const GET = healthChecks(database);
