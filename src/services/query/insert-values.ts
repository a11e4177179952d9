/** Writes the record of an INSERT ... VALUES. */
import { bytesOf } from "../../streams/binary.js"
import { losesMeaning } from "../../streams/sql/assignment.js"
import { converted } from "../../streams/sql/conversions.js"
import { type Definition, isRowKey, type Part, pseudoColumns } from "../../streams/sql/definitions.js"
import { digitKeyCodec, mayHaveDigitKeys } from "../../streams/sql/digit-keys.js"
import { advice, SqlError } from "../../streams/sql/errors.js"
import { encode, type Layout, recordOf } from "../../streams/sql/formats.js"
import { resultSchema } from "../../streams/sql/result-schemas.js"
import type { InsertValues } from "../../streams/sql/script.js"
import type { Token } from "../../streams/sql/tokens.js"
import { type Column, columnsIn, findColumn, types } from "../../streams/sql/types.js"
import type { Fields, Value } from "../../streams/sql/values.js"
import { constantFor } from "./constants.js"
import { targetOf } from "./insertion.js"
import type { QueryRegistry } from "./query-registry.js"
import type { Run } from "./run.js"
import { timeLimit } from "./time-limit.js"

const rowTime: Column = { name: "ROWTIME", type: types.bigint }

/** Without a declaration and a schema, each name is a field of the JSON, as it is written. */
function valueColumns({ key, value, schemas }: Definition, named: readonly Token[]): readonly Column[] {
  const known = value.columns.length > 0 ? value.columns : columnsIn(schemas?.value?.type)
  if (known.length > 0) return known
  return named
    .filter(({ name }) => !pseudoColumns.includes(name) && !key.columns.some((each) => each.name === name))
    .map(({ text }) => ({ name: text, type: types.any }))
}

function valuesByColumn(
  { name, columns, values }: InsertValues,
  all: readonly Column[],
  nowMs: number,
): Map<Column, Value> {
  const columnOf = (at: Token): Column => {
    const found = findColumn([...all, rowTime], at.text, at.kind === "quoted") ?? findColumn(all, at.text, true)
    if (found !== undefined) return found
    throw new SqlError(
      at,
      `there is no column ${at.text} to write${advice(
        at.name,
        all.map((each) => each.name),
      )}`,
    )
  }
  const named = columns?.map(columnOf) ?? all.filter((each) => !isRowKey(each))
  if (named.length === 0) throw new SqlError(name, "it has no declared columns, so name them before VALUES")
  if (named.length !== values.length)
    throw new SqlError(
      values[0]!.at,
      `expected ${named.length} values, for ${named.map((each) => each.name).join(", ")}`,
    )
  const result = new Map<Column, Value>()
  for (const [index, column] of named.entries()) {
    if (result.has(column)) throw new SqlError(columns![index]!, "this column is named twice")
    result.set(column, constantFor(column, values[index]!, nowMs))
  }
  return result
}

/** A topic that has a schema keeps it. */
async function withSchema(
  at: Token,
  registry: QueryRegistry,
  target: Definition,
  part: Part,
  values: readonly Value[],
): Promise<Buffer> {
  const { columns, schema: format, isUnwrapped } = target[part]
  const fields = recordOf(columns, values)
  const type = target.schemas?.[part]?.type
  if (type === undefined) {
    const schema = resultSchema(at, part, format!, columns, target[part])
    await registry.register(target.topic, schema)
    return registry.encode(target.topic, part, schema.prepare(fields))
  }
  const isBare =
    isUnwrapped ||
    type.kind !== "STRUCT" ||
    (part === "key" && columns.length === 1 && columns[0]!.type.kind === "STRUCT")
  const lost = !isBare && columns.find(({ name }) => fields[name] !== null && !findColumn(columnsIn(type), name, false))
  if (lost) throw new SqlError(at, `the schema of its ${part}s has no field ${lost.name}`)
  // JSON Schema has texts for times and bytes.
  const plain = format === "JSON_SR" ? (resultSchema(at, "value", format, columns).prepare(fields) as Fields) : fields
  const value = converted(isBare ? plain[columns[0]!.name]! : plain, type, types.any, "exact")
  if (value === undefined) throw new SqlError(at, `the values do not fit the schema of its ${part}s`)
  if (losesMeaning(isBare ? values[0]! : fields, type, isBare ? columns[0]!.type : { kind: "STRUCT", fields: columns }))
    throw new SqlError(at, `the schema of its ${part}s cannot hold all parts of the values`)
  return registry.encodeAsLatest(target.topic, part, value)
}

export async function insertValues(run: Run, statement: InsertValues): Promise<void> {
  const { name } = statement
  const surroundings = await run.surroundings([statement])
  const found = targetOf(name, surroundings)
  if (found.window !== undefined) throw new SqlError(name, "INSERT ... VALUES cannot write keys with windows")
  const value: Layout = { ...found.value, columns: valueColumns(found, statement.columns ?? []) }
  const target: Definition = { ...found, value }
  const nowMs = Math.floor(run.session.env.clock.wallMs())
  const limited = timeLimit(run.options, statement.values)
  const given = limited(() => valuesByColumn(statement, [...target.key.columns, ...value.columns], nowMs))
  const missing = target.isTable && target.key.columns.find((column) => !given.has(column))
  if (missing) throw new SqlError(name, `a row of a table needs a value for its key ${missing.name}`)
  const timestamp = given.get(rowTime) ?? nowMs
  if (typeof timestamp !== "number" || timestamp < 0)
    throw new SqlError(name, "ROWTIME must be milliseconds since 1970")
  const encoded = async (part: Part): Promise<Buffer | null> => {
    const values = target[part].columns.map((column) => given.get(column) ?? null)
    if ((part === "key" || value.isUnwrapped) && values.every((each) => each === null)) return null
    if (target[part].schema) return withSchema(name, surroundings.registry!, target, part, values)
    const binary = encode(target[part], values, part)
    if (binary === null) return null
    return bytesOf(
      part === "key" && mayHaveDigitKeys(target) ? digitKeyCodec(target.key).binary.encode(binary) : binary,
    )
  }
  await run.producer.send({ topic: target.topic, key: await encoded("key"), value: await encoded("value"), timestamp })
}
