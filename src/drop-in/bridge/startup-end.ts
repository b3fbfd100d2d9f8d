import cluster from 'node:cluster';
import process from 'node:process';
import { backgroundClock } from '../../common/platform/index.ts';
import { type Activity, MAY_SERVE, STARTED, WITHOUT_LOCK } from '../activity.ts';

const CHECK_MS = 100;
/** Checks are counted instead of time, because a program that blocks its event loop to load modules is not idle. */
const IDLE_CHECKS = 10;

/**
 * Notes that the program has started once it begins to listen on a port. Releases the startup lock if it leaves its databases alone.
 * A port that is already open does not end the start, since programs open one for health checks and then migrate.
 */
export function watchStartup(activity: Activity): void {
  const portsBefore = listeningPorts();
  let completed = activity.completed;
  let idleChecks = 0;
  const check = (): void => {
    const mayEnd = activity.phase > 0 && !activity.isBusy;
    // A child process may be running the migrations under this process's lock.
    const isIdle = mayEnd && activity.completed === completed && countOf('ProcessWrap') === 0;
    idleChecks = isIdle ? idleChecks + 1 : 0;
    completed = activity.completed;
    const serves = mayEnd && completed > 0 && listeningPorts() > portsBefore;
    if (serves) activity.enter(STARTED);
    else if (idleChecks >= IDLE_CHECKS) activity.enter(portsBefore > 0 ? MAY_SERVE : WITHOUT_LOCK);
    if (activity.phase !== STARTED) backgroundClock.after(CHECK_MS, check);
  };
  backgroundClock.after(CHECK_MS, check);
}

/** The socket of a cluster's worker belongs to the primary process. */
function listeningPorts(): number {
  const isListeningWorker = Reflect.get(cluster.worker ?? {}, 'state') === 'listening';
  return countOf('TCPServerWrap') + Number(isListeningWorker);
}

function countOf(resource: string): number {
  return process.getActiveResourcesInfo().filter((each) => each === resource).length;
}
