/** An application written for `@libsql/client`. The same code works with either client. */
export async function sell(client, item, amount) {
  await client.execute(
    'create table if not exists sale (id integer primary key, item text not null, amount integer not null)',
  );
  const transaction = await client.transaction('write');
  try {
    await transaction.execute({
      sql: 'insert into sale (item, amount) values (?, ?)',
      args: [item, amount],
    });
    const { rows } = await transaction.execute('select sum(amount) as total from sale');
    await transaction.commit();
    return rows[0].total;
  } finally {
    transaction.close();
  }
}
