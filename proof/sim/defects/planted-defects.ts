import type { DefectThread } from '../../../src/common/base/index.ts';
import type { FaultPoint, Faults } from '../../../src/core/engine/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { DefectSource, SimulatedProcess } from '../world/process.ts';

const MARK = /\/\* defect (\d+) \*\//;

/** A defect that one statement meets at the same point on every node and thread, however often it runs. */
export class PlantedDefect {
  readonly id: number;
  /** The call that runs the statement. */
  readonly call: string;
  readonly isRead: boolean;
  readonly point: FaultPoint;
  /** The comment by which the defect finds its statement, and which its exception quotes. */
  readonly mark: string;
  readonly struckOn = new Set<DefectThread>();
  /** The node that it has stopped. */
  stopped: SimulatedProcess | undefined;
  /** The sessions of SQL threads that have run the statement. Their COMMIT has no mark. */
  readonly sessions = new Set<object>();

  constructor(id: number, call: string, isRead: boolean, point: FaultPoint) {
    this.id = id;
    this.call = call;
    this.isRead = isRead;
    this.point = point;
    this.mark = `/* defect ${id} */`;
  }

  toString(): string {
    return `defect ${this.id} (${this.call}, at a ${this.point}, on ${[...this.struckOn].join()})`;
  }
}

/** Throws the exceptions of marked statements, and judges the nodes that they stop. */
export class PlantedDefects implements DefectSource {
  readonly all: PlantedDefect[] = [];

  plant(call: string, isRead: boolean, point: FaultPoint): PlantedDefect {
    const defect = new PlantedDefect(this.all.length, call, isRead, point);
    this.all.push(defect);
    return defect;
  }

  faultsOn(member: SimulatedProcess, thread: DefectThread): Faults {
    return {
      strikes: (point, sql) => {
        const session =
          thread === 'sql' ? member.threads?.machine.guard.running?.session : undefined;
        const marked = this.#markedIn(sql);
        if (session !== undefined) marked?.sessions.add(session);
        const defect = marked ?? (point === 'commit' ? this.#committedBy(session) : undefined);
        if (defect?.point !== point) return false;
        defect.struckOn.add(thread);
        throw new TypeError(`planted ${defect.mark}`);
      },
    };
  }

  stops(member: SimulatedProcess, reason: string): boolean {
    const defect = this.#markedIn(reason);
    if (defect === undefined) return false;
    if (defect.isRead) throw new Violation('M40', `${defect} has stopped node ${member.id}`);
    if (defect.stopped !== undefined)
      throw new Violation(
        'M40',
        `${defect} has stopped nodes ${defect.stopped.id} and ${member.id}`,
      );
    defect.stopped = member;
    return true;
  }

  #markedIn(text: string): PlantedDefect | undefined {
    const id = text.includes('/* defect') ? MARK.exec(text)?.[1] : undefined;
    return id === undefined ? undefined : this.all[Number(id)];
  }

  #committedBy(session: object | undefined): PlantedDefect | undefined {
    const newest = this.all.at(-1);
    return session !== undefined && newest?.sessions.has(session) ? newest : undefined;
  }
}
