import assert from "node:assert/strict"
import { test } from "node:test"
import { Output, type Result } from "./sql-output.js"

function resultOf(count: number, idOf: (index: number) => string | null): Result {
  const output = new Output()
  output.add({ type: "columns", columns: [] })
  const rows = Array.from({ length: count }, (_, at) => ({ id: idOf(at), isDeleted: false, cells: [] }))
  output.add({ type: "rows", rows })
  return output.parts[0] as Result
}

test("a result keeps all groups of a table, and the last rows of a stream", () => {
  const [table, stream] = [resultOf(5000, String), resultOf(5000, () => null)]
  assert.deepEqual([table.rows.size, table.cut], [5000, undefined])
  assert.deepEqual([stream.rows.size, stream.cut], [1000, "stream"])
})
