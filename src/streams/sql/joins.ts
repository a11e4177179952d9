/** Compiles a JOIN. */
import type { BeforeFirstRow } from "../before-first-row.js"
import { byKey } from "../dsl/flow.js"
import { Stream } from "../dsl/stream.js"
import { rowKey } from "./definitions.js"
import { SqlError, unsupported } from "./errors.js"
import type { Row } from "./expressions.js"
import { hasSameBytes, type Layout } from "./formats.js"
import { joinedKey, keyLayout, keyOfTerm, type Relation } from "./relation.js"
import type { Scope, Source, Term } from "./scope.js"
import { binaryCodec, innerKey, type Key, type Rows, type RowStream, type Sources } from "./sources.js"
import type { Expression, Join } from "./syntax.js"
import { updatesOf } from "./table-updates.js"
import { commonType, isKnown, isNumeric } from "./types.js"
import { defaultGraceMs, joinUntilTheEnd, untilTheEnd } from "./windows.js"

interface Side {
  readonly relation: Relation
  readonly expression: Expression
  readonly term: Term
  readonly isKey: boolean
}

type Joiner = (left: Row | null, right: Row | null) => Row

const keepsLeft = (kind: Join["kind"]): boolean => kind === "leftJoin" || kind === "outerJoin"
const keepsRight = (kind: Join["kind"]): boolean => kind === "rightJoin" || kind === "outerJoin"

function sidesOf(scope: Scope, { on }: Join, left: Relation, right: Relation, source: Source): [Side, Side] {
  if (on.kind !== "operator" || on.name !== "=")
    throw unsupported(on.at, "a condition of a join other than a = b", "Put other conditions into WHERE")
  const isRight = on.args.map((each) => {
    const sides = new Set(scope.sourcesOf(each).map((used) => used === source))
    if (sides.size === 1) return sides.has(true)
    throw new SqlError(each.at, `this must use one side of the join. Name it, as in ${source.alias.text}.id`)
  })
  if (isRight[0] === isRight[1]) throw new SqlError(on.at, "this must compare the two sides of the join")
  const side = (relation: Relation, expression: Expression): Side => {
    const term = scope.term(expression)
    const isKey = relation.keyIds.length === 1 && relation.keyIds[0]!.includes(term.id)
    return { relation, expression, term, isKey }
  }
  const index = isRight.indexOf(true)
  return [side(left, on.args[1 - index]!), side(right, on.args[index]!)]
}

function check({ at, kind, within, name, on }: Join, left: Side, right: Side): void {
  const [isLeftTable, isRightTable] = [left.relation.isTable, right.relation.isTable]
  if (left.relation.window !== undefined || right.relation.window !== undefined)
    throw unsupported(at, "a join of a source with windows in its keys")
  if (isLeftTable && !isRightTable) throw new SqlError(name, "a stream cannot follow a table. Name the stream first")
  if (!isRightTable && within === undefined)
    throw new SqlError(
      name,
      "a join of two streams needs a time, such as WITHIN 1 HOUR. To use a topic as a table, declare it with CREATE TABLE",
    )
  if (isRightTable && within !== undefined) throw new SqlError(within.at, "WITHIN is only for a join of two streams")
  if (isRightTable && !right.isKey) {
    const { columns } = right.relation.key
    if (columns.length > 1) throw unsupported(name, "a join of a table whose key has several columns")
    throw new SqlError(right.expression.at, `a table is joined by its key, which is ${columns[0]!.name}`)
  }
  if (isRightTable && keepsRight(kind) && !(isLeftTable && left.isKey))
    throw new SqlError(
      at,
      `a ${kind === "rightJoin" ? "RIGHT" : "FULL OUTER"} JOIN needs two streams, or two tables that are joined by their keys`,
    )
  const [one, other] = [left.term.type, right.term.type]
  if (isRightTable && right.relation.key.schema && other.kind === "STRUCT" && one.kind !== "STRUCT") {
    const fields = other.fields.map(({ name }) => `${name} := ...`)
    throw new SqlError(left.expression.at, `the key of the table is a record. Write STRUCT(${fields.join(", ")})`)
  }
  if (isKnown(one) && isKnown(other) && one.kind !== other.kind && !(isNumeric(one) && isNumeric(other)))
    throw new SqlError(on.at, `${one.kind} cannot be compared with ${other.kind}. Use CAST`)
}

function keyed(rows: Rows, { relation, term, isKey }: Side, layout: Layout): RowStream {
  const { stream } = rows as { stream: RowStream }
  const keepsKey = isKey && hasSameBytes(relation.key, layout) && !relation.optionalIds?.includes(term.id)
  return keepsKey ? stream : stream.selectKey<Key | null>(keyOfTerm(layout, term))
}

/** Without GRACE PERIOD, ksqlDB sends a record without a partner at once. A partner can still follow. */
function joinEagerly(join: Join, name: string, streams: RowStream[], joiner: Joiner, options: object): RowStream {
  const { before, after } = join.within!
  const [left, right] = streams.map(
    ({ flow }, index): RowStream =>
      new Stream(byKey(flow, `${name}-${index}`, { key: binaryCodec as never, nullKeys: "pass" })),
  ) as [RowStream, RowStream]
  left.flow.graph.meetings.push({ sides: [left.flow.node, right.flow.node] })
  let matched: readonly Row[] = []
  const pairs = left.join(
    right,
    (one, other) => {
      matched = [one, other]
      return joiner(one, other)
    },
    { ...options, name, before, after, grace: defaultGraceMs(before + after) },
  )
  // A record reaches the join before the nodes that are added later.
  const alone = (stream: RowStream): RowStream => stream.filter((row) => !matched.includes(row))
  let result: RowStream = new Stream(pairs.flow)
  if (keepsLeft(join.kind)) result = result.merge(alone(left).mapValues((row) => joiner(row, null)))
  if (keepsRight(join.kind)) result = result.merge(alone(right).mapValues((row) => joiner(null, row)))
  return new Stream({ ...result.flow, key: binaryCodec as never, path: name })
}

/** `source` is the right side, and is in the scope. Errors: SqlError. */
export function joined(
  scope: Scope,
  join: Join,
  given: string,
  one: Relation,
  other: Relation,
  source: Source,
  beforeFirstRow: BeforeFirstRow,
): Relation {
  const [left, right] = sidesOf(scope, join, one, other, source)
  check(join, left, right)
  const { kind, within } = join
  const isByForeignKey = one.isTable && !left.isKey
  const type = commonType([left.term.type, right.term.type])
  const columnIds = [left, right].filter(({ expression }) => expression.kind === "column").map(({ term }) => term.id)
  const hasOwnKey = !isByForeignKey && (kind === "outerJoin" || (columnIds.length === 0 && !left.isKey))
  const ids = hasOwnKey ? ["0.0"] : [...columnIds, ...(left.isKey ? one.keyIds[0]! : []), left.term.id, right.term.id]
  if (!isByForeignKey) scope.joinKey = hasOwnKey ? type : undefined
  const keyName = hasOwnKey ? rowKey.name : (left.expression.kind === "column" ? left : right).expression.at.name
  const model = one.isTable ? one.key : other.isTable ? other.key : keyLayout(one.key, [{ name: keyName, type }])
  const key = isByForeignKey ? one.key : { ...model, columns: [{ name: keyName, type: model.columns[0]!.type }] }

  const optionalIds = [
    ...(keepsLeft(kind) ? [right.term.id] : []),
    ...(keepsRight(kind) ? ids.filter((id) => id !== right.term.id && id !== "0.0") : (one.optionalIds ?? [])),
  ]
  /** A row of a table keeps its key if the joined column is NULL, but then has no partner. */
  const lacksKey = (row: Row | null): boolean => row !== null && left.term.run(row) === null
  const mayLackKey = one.isTable && left.isKey && one.optionalIds?.includes(left.term.id) === true

  const none: Row = Array.from({ length: source.index }, () => null)
  const joiner: Joiner = (a, b) => [
    isByForeignKey ? a![0]! : [a === null ? right.term.run(b!) : left.term.run(a)],
    ...(a ?? none).slice(1),
    b?.[source.index] ?? null,
  ]
  const exchanged: Joiner = (b, a) => joiner(a, b)
  const build = (sources: Sources): Rows => {
    const [a, b] = [one.build(sources), other.build(one.isTable || !other.isTable ? sources : sources.lookedUp)]
    const name = sources.named(given)
    const options = { ...sources.storage, name, key: binaryCodec as never }
    const method = kind as "leftJoin"
    if (b.table === undefined) {
      const streams = [keyed(a, left, key), keyed(b, right, key)]
      const { before, after, grace } = within!
      if (grace === untilTheEnd) return { stream: joinUntilTheEnd(join, streams, joiner, options) }
      if (grace === undefined) return { stream: joinEagerly(join, name, streams, joiner, options) }
      if (kind === "rightJoin")
        return {
          stream: streams[1]!.leftJoin(streams[0]!, exchanged, { ...options, before: after, after: before, grace }),
        }
      return { stream: streams[0]![method](streams[1]!, joiner, { ...options, before, after, grace }) }
    }
    const row = b.table.table.keepsHistory
      ? { beforeFirstRow: beforeFirstRow === "fail" ? undefined : beforeFirstRow }
      : { row: "current" as const }
    if (a.table === undefined) return { stream: keyed(a, left, key)[method](b.table, joiner, { ...options, ...row }) }
    if (isByForeignKey) {
      const on = keyOfTerm(other.key, left.term)
      return { table: a.table[method]<Key, Row, Row>(b.table, joiner, { ...options, on }) }
    }
    const table = hasSameBytes(one.key, other.key)
      ? b.table
      : updatesOf(b.table)
          .selectKey<Key | null>((_, each) => joinedKey(innerKey(each), other.key, one.key))
          .toTable({ ...options, name: `${name}-right`, order: "arrival" })
    const rows = mayLackKey && !keepsLeft(kind) ? a.table.filter((row) => !lacksKey(row)) : a.table
    if (kind === "rightJoin") return { table: table.leftJoin(rows, exchanged, options) }
    const checked: Joiner = mayLackKey ? (row, partner) => joiner(row, lacksKey(row) ? null : partner) : joiner
    return { table: rows[method](table, checked, options) }
  }
  const keys = isByForeignKey ? one : { keyIds: [ids], optionalIds }
  return {
    isTable: one.isTable,
    key,
    keyIds: keys.keyIds,
    optionalIds: keys.optionalIds ?? [],
    window: undefined,
    build,
  }
}
