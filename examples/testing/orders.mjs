/** The code under test. Its caller supplies the database. */
export class Orders {
  #db;

  constructor(db) {
    this.#db = db;
  }

  async setUp() {
    await this.#db.execute(
      'CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, item TEXT NOT NULL UNIQUE)',
    );
  }

  async place(item) {
    const { lastInsertRowid } = await this.#db.execute('INSERT INTO orders (item) VALUES (?)', [
      item,
    ]);
    return Number(lastInsertRowid);
  }

  async count() {
    return (await this.#db.first('SELECT count(*) AS count FROM orders')).count;
  }
}
