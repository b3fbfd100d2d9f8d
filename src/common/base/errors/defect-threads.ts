/** Number of defects that the node has survived by replacing an instance of SQLite, by the thread that has met them. */
export type DefectCounts = Readonly<Record<'sql' | 'reader' | 'consensus' | 'application', number>>;

/** A kind of thread that runs SQL. */
export type DefectThread = keyof DefectCounts;
