// Measures how long other work keeps a node's writers waiting, in CPU time, which a busy host disturbs little. Needs Linux.
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Calls `write` again and again, with `gapMs` in between, until `work` is done. `pauseMs` is the most CPU time that the SQL
 * thread has used between two answers, so no transaction has used more.
 */
export async function whileWriting({ write, gapMs, sqlThread }, work) {
  const writes = { acknowledged: 0, failed: 0, pauseMs: 0, slowestMs: 0 };
  let isOver = false;
  const keepWriting = async () => {
    let usedMs = cpuMsOf(sqlThread);
    // The first write after the work may have to pay for it too.
    for (let isLast = false; !isLast; await sleep(gapMs)) {
      isLast = isOver;
      const began = performance.now();
      await write().then(
        () => writes.acknowledged++,
        () => writes.failed++,
      );
      const nowMs = cpuMsOf(sqlThread);
      writes.pauseMs = Math.max(writes.pauseMs, nowMs - usedMs);
      writes.slowestMs = Math.max(writes.slowestMs, performance.now() - began);
      usedMs = nowMs;
    }
  };
  const writing = keepWriting();
  await work().finally(() => {
    isOver = true;
    return writing;
  });
  return writes;
}

/** Returns the directory in /proc of the node's thread that has used the most CPU time during `work`. */
export async function busiestThread({ pid }, work) {
  const before = cpuMsOfThreads(pid);
  await work();
  const used = [...cpuMsOfThreads(pid)].map(([thread, ms]) => ({
    thread,
    ms: ms - (before.get(thread) ?? 0),
  }));
  return used.reduce((most, each) => (each.ms > most.ms ? each : most)).thread;
}

function cpuMsOfThreads(pid) {
  const threads = readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`);
  return new Map(threads.map((thread) => [thread, cpuMsOf(thread)]));
}

function cpuMsOf(thread) {
  return Number.parseInt(readFileSync(`${thread}/schedstat`, 'utf8'), 10) / 1e6;
}

export function milliseconds(ms) {
  return `${Math.round(ms).toLocaleString('en')} ms`;
}
