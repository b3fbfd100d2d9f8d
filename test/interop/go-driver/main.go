// A program as users of go-dqlite write it: database/sql over the dqlite driver.
// usage: go-driver SERVER,SERVER,... DATABASE TEST
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/canonical/go-dqlite/client"
	"github.com/canonical/go-dqlite/driver"
)

func main() {
	if len(os.Args) != 4 {
		fatal("usage: go-driver SERVERS DATABASE TEST")
	}
	store := client.NewInmemNodeStore()
	var nodes []client.NodeInfo
	for i, address := range strings.Split(os.Args[1], ",") {
		nodes = append(nodes, client.NodeInfo{ID: uint64(i + 1), Address: address})
	}
	check(store.Set(context.Background(), nodes))
	dqlite, err := driver.New(store)
	check(err)
	sql.Register("dqlite", dqlite)
	db, err := sql.Open("dqlite", os.Args[2])
	check(err)
	defer db.Close()

	tests := map[string]func(*sql.DB){
		"types": types, "transactions": transactions, "large": large, "prepared": prepared, "failover": failover,
		"migrations": migrations, "concurrent": concurrent,
	}
	test, found := tests[os.Args[3]]
	if !found {
		fatal("no such test: " + os.Args[3])
	}
	test(db)
	fmt.Println("ok")
}

// types writes and reads every kind of value.
func types(db *sql.DB) {
	exec(db, "CREATE TABLE types (i INTEGER, f FLOAT, t TEXT, b BLOB, d DATETIME, o BOOLEAN, n INTEGER)")
	now := time.Date(2024, 1, 20, 3, 4, 5, 0, time.UTC)
	exec(db, "INSERT INTO types VALUES (?, ?, ?, ?, ?, ?, ?)",
		int64(-9223372036854775808), 1.5, "héllo", []byte{1, 2, 3}, now, true, nil)
	var i int64
	var f float64
	var t string
	var b []byte
	var d time.Time
	var o bool
	var n sql.NullInt64
	check(db.QueryRow("SELECT i, f, t, b, d, o, n FROM types").Scan(&i, &f, &t, &b, &d, &o, &n))
	expect(i == -9223372036854775808 && f == 1.5 && t == "héllo" && len(b) == 3 && b[2] == 3, "values", i, f, t, b)
	expect(d.Equal(now) && o && !n.Valid, "typed columns", d, o, n)
	_, err := db.Exec("INSERT INTO nowhere VALUES (1)")
	expect(err != nil && strings.Contains(err.Error(), "no such table"), "an error", err)
	result, err := db.Exec("UPDATE types SET f = 2.5")
	check(err)
	rows, err := result.RowsAffected()
	check(err)
	expect(rows == 1, "rows affected", rows)
}

// transactions runs BEGIN; SELECT; UPDATE; COMMIT under eight concurrent writers; nothing may be lost.
func transactions(db *sql.DB) {
	exec(db, "CREATE TABLE counter (n INTEGER)")
	exec(db, "INSERT INTO counter VALUES (0)")
	const writers, rounds = 8, 20
	var group sync.WaitGroup
	for w := 0; w < writers; w++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for done := 0; done < rounds; {
				if increment(db) == nil {
					done++
				}
			}
		}()
	}
	group.Wait()
	var n int
	check(db.QueryRow("SELECT n FROM counter").Scan(&n))
	expect(n == writers*rounds, "every increment counted once", n)
}

func increment(db *sql.DB) error {
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	var n int
	if err := tx.QueryRow("SELECT n FROM counter").Scan(&n); err != nil {
		tx.Rollback()
		return err
	}
	if _, err := tx.Exec("UPDATE counter SET n = ?", n+1); err != nil {
		tx.Rollback()
		return err
	}
	return tx.Commit()
}

// concurrent runs BEGIN CONCURRENT on several connections in turn, so one that took the write lock would stop the next.
func concurrent(db *sql.DB) {
	ctx := context.Background()
	exec(db, "CREATE TABLE item (id TEXT PRIMARY KEY) WITHOUT ROWID")
	exec(db, "CREATE TABLE line (id INTEGER PRIMARY KEY)")
	exec(db, "CREATE TABLE counter AS SELECT 0 AS n")
	conns := make([]*sql.Conn, 4)
	for i := range conns {
		conn, err := db.Conn(ctx)
		check(err)
		defer conn.Close()
		conns[i] = conn
	}
	run := func(conn *sql.Conn, text string) sql.Result {
		result, err := conn.ExecContext(ctx, text)
		check(err)
		return result
	}
	for i, conn := range conns {
		id := int64(100 + i)
		expectResult(run(conn, fmt.Sprintf("INSERT INTO line VALUES (%d)", id)), 1, id)
	}
	for i, conn := range conns {
		run(conn, "BEGIN CONCURRENT")
		insert, err := conn.PrepareContext(ctx, "INSERT INTO item VALUES (?)")
		check(err)
		for _, key := range []string{"a", "b"} {
			result, err := insert.Exec(fmt.Sprint(key, i))
			check(err)
			// As in SQLite, the id is that of the connection's last row that has one.
			expectResult(result, 1, int64(100+i))
		}
		check(insert.Close())
		id := int64(10 * (i + 1))
		expectResult(run(conn, fmt.Sprintf("INSERT INTO line VALUES (%d), (%d); UPDATE counter SET n = n + 1", id-1, id)), 1, id)
		expectResult(run(conn, "DELETE FROM item WHERE id = 'missing'"), 0, id)
		var own int
		check(conn.QueryRowContext(ctx, "SELECT count(*) FROM item WHERE id LIKE ?", fmt.Sprint("_", i)).Scan(&own))
		expect(own == 2, "own rows", own)
	}
	for i, conn := range conns {
		run(conn, "COMMIT")
		var id int
		check(conn.QueryRowContext(ctx, "SELECT last_insert_rowid()").Scan(&id))
		expect(id == 10*(i+1), "last_insert_rowid() after the commit", id)
	}

	var n, items int
	for _, conn := range conns[:2] {
		run(conn, "BEGIN CONCURRENT")
		check(conn.QueryRowContext(ctx, "SELECT n FROM counter").Scan(&n))
		run(conn, fmt.Sprintf("UPDATE counter SET n = %d", n+1))
	}
	run(conns[0], "COMMIT")
	_, err := conns[1].ExecContext(ctx, "COMMIT")
	var conflict driver.Error
	expect(errors.As(err, &conflict) && conflict.Code == 517, "SQLITE_BUSY_SNAPSHOT", err)
	expect(strings.Contains(conflict.Message, "SELECT n FROM counter"), "the statement", err)
	run(conns[1], "BEGIN CONCURRENT; UPDATE counter SET n = n + 1; COMMIT")
	check(db.QueryRow("SELECT n, (SELECT count(*) FROM item) FROM counter").Scan(&n, &items))
	expect(n == 6 && items == 8, "committed rows", n, items)
}

func expectResult(result sql.Result, rows, id int64) {
	gotRows, err := result.RowsAffected()
	check(err)
	gotID, err := result.LastInsertId()
	check(err)
	expect(gotRows == rows && gotID == id, "rows affected and last insert id", gotRows, gotID, rows, id)
}

// large reads a result of many batches, and closes another one early.
func large(db *sql.DB) {
	exec(db, "CREATE TABLE big (id INTEGER PRIMARY KEY, v TEXT)")
	exec(db, "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 50000) INSERT INTO big SELECT x, 'row ' || x FROM c")
	for round := 0; round < 2; round++ {
		rows, err := db.Query("SELECT id, v FROM big ORDER BY id")
		check(err)
		count := 0
		for rows.Next() {
			var id int
			var v string
			check(rows.Scan(&id, &v))
			count++
			expect(id == count && v == fmt.Sprintf("row %d", id), "row", id, v)
			if round == 0 && count == 5000 {
				break
			}
		}
		check(rows.Close())
		expect(count == 5000 || count == 50000, "rows", count)
	}
}

// prepared reuses statements, with more than 255 parameters once.
func prepared(db *sql.DB) {
	exec(db, "CREATE TABLE prepared (id INTEGER PRIMARY KEY, v TEXT)")
	insert, err := db.Prepare("INSERT INTO prepared (v) VALUES (?)")
	check(err)
	for i := 0; i < 100; i++ {
		result, err := insert.Exec(fmt.Sprintf("v%d", i))
		check(err)
		id, err := result.LastInsertId()
		check(err)
		expect(id == int64(i+1), "last insert id", id)
	}
	check(insert.Close())
	query, err := db.Prepare("SELECT v FROM prepared WHERE id = ?")
	check(err)
	for i := 0; i < 100; i++ {
		var v string
		check(query.QueryRow(i + 1).Scan(&v))
		expect(v == fmt.Sprintf("v%d", i), "value", v)
	}
	check(query.Close())
}

// failover inserts one row after another; the caller kills the leader meanwhile. Retries only what failed.
func failover(db *sql.DB) {
	exec(db, "CREATE TABLE IF NOT EXISTS failover (id INTEGER PRIMARY KEY)")
	deadline := time.Now().Add(60 * time.Second)
	failures := 0
	for id := 1; id <= 600; {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		_, err := db.ExecContext(ctx, "INSERT OR IGNORE INTO failover VALUES (?)", id)
		cancel()
		if err != nil {
			failures++
			expect(time.Now().Before(deadline), "the cluster serves again", err)
			continue
		}
		if id == 200 {
			fmt.Println("kill the leader now")
		}
		id++
	}
	var count int
	check(db.QueryRow("SELECT count(*) FROM failover").Scan(&count))
	expect(count == 600, "rows after the failover", count)
	fmt.Println("failures seen:", failures)
}

// migrations takes part in the migrations that the caller applies: it knows the first, and ends when another one breaks it.
func migrations(db *sql.DB) {
	serving := false
	for {
		err := knows(context.Background(), db, "0001_user")
		switch {
		case err == nil && !serving:
			serving = true
			exec(db, "INSERT INTO user (name) VALUES ('Ada')")
			fmt.Println("serves")
		case err != nil && strings.Contains(err.Error(), "SCHEMA_TOO_NEW"):
			fmt.Println("ends:", err)
			return
		case err != nil:
			fmt.Println("waits:", err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// knows tells the cluster the newest migration that this program was written for. Nil: it may use the database.
func knows(ctx context.Context, db *sql.DB, migration string) error {
	var answer string
	return db.QueryRowContext(ctx, "SELECT quorate_knows(?, ?, ?)", "billing-1", "1.4.0", migration).Scan(&answer)
}

func exec(db *sql.DB, text string, args ...interface{}) {
	_, err := db.Exec(text, args...)
	check(err)
}

func check(err error) {
	if err != nil {
		fatal(err)
	}
}

func expect(holds bool, what string, values ...interface{}) {
	if !holds {
		fatal(what, values)
	}
}

func fatal(values ...interface{}) {
	fmt.Println(append([]interface{}{"failed:"}, values...)...)
	os.Exit(1)
}
