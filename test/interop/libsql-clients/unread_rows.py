# What programs do with Python's package `libsql`, which reads through cursors. Argument: the URL of the HTTP port.
import sys

import libsql

db = libsql.connect(sys.argv[1] + "/python")
db.execute("CREATE TABLE note (id INTEGER PRIMARY KEY, body TEXT, seen INTEGER DEFAULT 0)")
db.execute(
    """WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
    INSERT INTO note (body) SELECT hex(randomblob(500)) FROM n"""
)
db.commit()
mark_seen = "UPDATE note SET seen = 1 WHERE id = ?"

for _ in range(3):
    row = db.execute("SELECT * FROM note WHERE seen = 0 ORDER BY id").fetchone()
    db.execute(mark_seen, (row[0],))
db.commit()

count = 0
for row in iter(db.execute("SELECT * FROM note").fetchone, None):
    if row[0] % 2000 == 10:
        db.execute(mark_seen, (row[0],))
    count += 1
db.commit()
assert count == 5000, count
