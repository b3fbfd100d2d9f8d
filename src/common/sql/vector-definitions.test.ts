import { expect, test } from 'vitest';
import { vectorFunction } from './vector-definitions.ts';

test.each([
  ['CREATE INDEX i ON t(libsql_vector_idx(v))', 'libsql_vector_idx'],
  ['CREATE TABLE t(v F32_BLOB(3), d AS (Vector_Distance_Cos (v, x)))', 'vector_distance_cos'],
  ["CREATE TRIGGER r AFTER INSERT ON t BEGIN UPDATE t SET v = vector('[1]'); END", 'vector'],
  ["CREATE VIEW w AS SELECT id FROM vector_top_k('i', x'', 5)", 'vector_top_k'],
  ['CREATE TABLE vector(id, vector32 F32_BLOB(3))', undefined],
  ['CREATE TABLE IF NOT EXISTS main.vector (id)', undefined],
  ['CREATE INDEX i ON vector(id)', undefined],
  ["CREATE TABLE t(a DEFAULT 'vector(1)') -- vector32(2)", undefined],
])('%s', (definition, name) => {
  expect(vectorFunction(definition)).toBe(name);
});
