import type { MigrationDryRun } from '../../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { readableColumns } from '../renames/schema-names.ts';

/**
 * Finds the virtual tables that the migrations of a dry run leave unreadable, such as a full-text index whose content table
 * was renamed. No single migration is refused for that, because the next one may repair it.
 */
export class BrokenVirtualTables {
  #readable: readonly string[] = [];
  /** By table, the migration since which it cannot be read. */
  readonly #causes = new Map<string, string>();

  /** Call this before the first migration, and after each one. */
  look(sql: InternalSql, migration = ''): void {
    const tables =
      sql.texts`select name from main.sqlite_schema where type = 'table' and rootpage = 0`.flat();
    const broken = tables.filter((name) => readableColumns(sql, name, 'table') === undefined);
    for (const name of this.#causes.keys()) if (!broken.includes(name)) this.#causes.delete(name);
    for (const name of broken) if (this.#readable.includes(name)) this.#causes.set(name, migration);
    this.#readable = tables.filter((name) => !broken.includes(name));
  }

  /** Adds to each report the tables that its migration has broken, and that are still broken. */
  addTo(sql: InternalSql, reports: readonly MigrationDryRun[]): MigrationDryRun[] {
    this.look(sql);
    return reports.map((report) => {
      const unreadable = [...this.#causes].flatMap(([table, cause]) =>
        cause === report.name ? table : [],
      );
      return unreadable.length === 0 ? report : { ...report, unreadable };
    });
  }
}
