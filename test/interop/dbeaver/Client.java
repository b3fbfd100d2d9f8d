// Uses DBeaver's driver as a SQL client does, and prints what each step gives. Arguments: a URL, a read-only token, a full one.
import module java.sql;

String column(ResultSet rows, String name) throws SQLException {
  var values = new ArrayList<String>();
  while (rows.next()) values.add(rows.getString(name));
  return String.join(",", values);
}

String query(Connection connection, String sql) throws SQLException {
  return column(connection.createStatement().executeQuery(sql), "value");
}

void step(String name, Callable<Object> work) {
  try {
    IO.println(name + ": " + work.call());
  } catch (Exception error) {
    IO.println(name + ": fails with " + String.valueOf(error.getMessage()).replace('\n', ' '));
  }
}

void main(String[] arguments) throws SQLException {
  var url = arguments[0];
  var reader = DriverManager.getConnection(url, "", arguments[1]);
  var catalog = reader.getMetaData();
  step("tables", () -> column(catalog.getTables(null, null, "%", null), "TABLE_NAME"));
  step("columns", () -> column(catalog.getColumns(null, null, "item", "%"), "COLUMN_NAME"));
  step("primary key", () -> column(catalog.getPrimaryKeys(null, null, "item"), "COLUMN_NAME"));
  step("foreign keys", () -> column(catalog.getImportedKeys(null, null, "part"), "PKTABLE_NAME"));
  step("indexes", () -> column(catalog.getIndexInfo(null, null, "item", false, false), "INDEX_NAME"));
  step("query", () -> {
    var statement = reader.prepareStatement("SELECT name FROM item WHERE id = ?");
    statement.setInt(1, 1);
    return column(statement.executeQuery(), "name");
  });
  step("large integer", () -> query(reader, "SELECT 9007199254740993 AS value"));
  step("blob", () -> query(reader, "SELECT photo AS value FROM item"));
  step("hex", () -> query(reader, "SELECT hex(photo) AS value FROM item"));
  step("read-only write", () -> reader.createStatement().executeUpdate("DELETE FROM item"));
  step("wrong token", () -> query(DriverManager.getConnection(url, "", "wrong"), "SELECT 1 AS value"));

  var writer = DriverManager.getConnection(url, "", arguments[2]);
  step("begin", () -> writer.createStatement().execute("BEGIN"));
  step("rollback", () -> {
    writer.setAutoCommit(false);
    writer.createStatement().executeUpdate("UPDATE item SET name = 'changed'");
    writer.rollback();
    return "returns";
  });
  step("after rollback", () -> query(reader, "SELECT name AS value FROM item"));
  step("written blob", () -> {
    var statement = writer.prepareStatement("SELECT typeof(?) AS value");
    statement.setBytes(1, new byte[] {1});
    return column(statement.executeQuery(), "value");
  });
  // The driver's threads would keep the process alive.
  System.exit(0);
}
