// The build makes a separate bundle of this file, so it must import nothing of Quorate.
export { Client, DatabaseError, Query } from 'pg';
