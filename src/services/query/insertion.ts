/** Finds the target of an INSERT, and compiles INSERT INTO ... SELECT as a query that writes the target's topic. */
import { areSameColumns, columnsText } from "../../streams/sql/assignment.js"
import { type Definition, isRowKey } from "../../streams/sql/definitions.js"
import { SqlError } from "../../streams/sql/errors.js"
import { optionsOf } from "../../streams/sql/format-options.js"
import type { Layout } from "../../streams/sql/formats.js"
import { parse } from "../../streams/sql/parser.js"
import { compileProgram, type Surroundings } from "../../streams/sql/program.js"
import type { WrittenQuery } from "../../streams/sql/queries.js"
import type { InsertSelect } from "../../streams/sql/script.js"
import type { Create, Select } from "../../streams/sql/syntax.js"
import type { Token } from "../../streams/sql/tokens.js"

/** The stream, table or topic of this name, as a query sees it. Errors: SqlError. */
export function sourceOf(name: Token, surroundings: Surroundings): Definition {
  const [{ select }] = parse("SELECT 1 FROM s") as unknown as [{ readonly select: Select }]
  const statement = { kind: "select", select: { ...select, from: { name, alias: name } } } as const
  return compileProgram([statement], surroundings).shown[0]!.sources[0]!
}

export function targetOf(name: Token, surroundings: Surroundings): Definition {
  const target = sourceOf(name, surroundings)
  const source = surroundings.definitions?.find(({ isReadOnly, topic }) => isReadOnly && topic === target.topic)
  if (source) throw new SqlError(name, `this is the topic of the SOURCE ${source.name}, which is only read`)
  if (/^(_ottla_|_schemas$)/.test(target.topic)) throw new SqlError(name, "INSERT cannot write an internal topic")
  return target
}

export const formatName = ({ format, schema }: Layout): string => schema ?? format

function fits(given: Layout, wanted: Layout): boolean {
  if (wanted.columns.every(isRowKey)) return true
  // JSON has the same bytes for a value with and without a type.
  return areSameColumns(given.columns, wanted.columns, formatName(wanted) === "JSON")
}

/** Errors: SqlError. */
export function insertion({ name, select, query: text }: InsertSelect, surroundings: Surroundings): WrittenQuery {
  const target = targetOf(name, surroundings)
  if (target.isTable) throw new SqlError(name, "INSERT INTO ... SELECT can write only a stream, and this is a table")
  const word = (value: string): Token => ({ ...name, kind: "string", text: value, name: value })
  const given = {
    KAFKA_TOPIC: target.topic,
    KEY_FORMAT: formatName(target.key),
    VALUE_FORMAT: formatName(target.value),
    ...optionsOf(target.key, target.value),
  }
  const create: Create = {
    ...(parse("CREATE STREAM s")[0] as Create),
    what: word("STREAM"),
    name: word(`insert into ${target.name}`),
    properties: new Map(Object.entries(given).map(([property, value]) => [property, word(value)])),
    select,
    query: text,
  }
  const query = compileProgram([create], { ...surroundings, insert: { ...surroundings.insert, target } }).created[0]!
    .query!
  if (query.definition.window !== target.window)
    throw new SqlError(name, `the keys of the query and of ${target.name} have different windows`)
  for (const part of ["key", "value"] as const) {
    const [own, wanted] = [query.definition[part], target[part]]
    if (!fits(own, wanted))
      throw new SqlError(
        name,
        `the ${part} of the query has the columns (${columnsText(own.columns)}), but ${target.name} has (${columnsText(wanted.columns)})`,
      )
  }
  return query
}
