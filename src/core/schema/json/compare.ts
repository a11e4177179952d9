/** Finds the reasons why one JSON schema cannot read the data of another, by the rules of Confluent's registry. */
import type { Comparison, Difference } from "../format.js"
import { compareArrays, compareObjects } from "./compare-containers.js"
import { compareCombined, fitsThroughMember } from "./compare-unions.js"
import { isMultiple } from "./decimal.js"
import { describe, type Finding } from "./findings.js"
import { type LimitStem, type Limits, limitKeywords, type NumberNode, type SchemaNode, type TypeKind } from "./model.js"
import { Pair, type Steps, stepsPerChar, Work } from "./pair.js"

type Findings = readonly Finding[]

const noFindings: Findings = []
/** A new pair needs memory and a generator. One that is known needs neither. */
const stepsPerNewPair = 1

class PairMap<T> {
  private readonly rows = new Map<SchemaNode, Map<SchemaNode, T>>()

  get(writer: SchemaNode, reader: SchemaNode): T | undefined {
    return this.rows.get(writer)?.get(reader)
  }

  set(writer: SchemaNode, reader: SchemaNode, value: T): void {
    const row = this.rows.get(writer)
    if (row === undefined) this.rows.set(writer, new Map<SchemaNode, T>().set(reader, value))
    else row.set(reader, value)
  }
}

interface Frame {
  readonly writer: SchemaNode
  readonly reader: SchemaNode
  readonly pair: Pair
  readonly steps: Steps
  /** A cycle has come back to this pair and has taken it to be compatible. */
  isAssumed: boolean
}

const resolved = (node: SchemaNode): SchemaNode => (node.kind === "reference" ? node.target : node)

/**
 * A pair that is reached again while it is compared is assumed to be compatible. If that turns out wrong, results that
 * depend on it are wrong too, so the comparison starts again with this knowledge. Errors: InvalidSchemaError.
 */
export function compareModels(writer: SchemaNode, reader: SchemaNode, comparison: Comparison): Difference[] {
  const work = new Work()
  const refuted = new PairMap<Findings>()
  for (;;) {
    const visited = new PairMap<Frame | Findings>()
    const stack: Frame[] = []
    let isExact = true

    /** For a new pair, the result is not used: a generator ignores the argument of its first `next`. */
    const visit = (writer: SchemaNode, reader: SchemaNode): Findings => {
      work.spend(1)
      const known = visited.get(writer, reader)
      if (known === undefined) {
        work.spend(stepsPerNewPair)
        const pair = new Pair(work, comparison.isLenient)
        const frame = { writer, reader, pair, steps: compareNodes(pair, writer, reader), isAssumed: false }
        visited.set(writer, reader, frame)
        stack.push(frame)
        return noFindings
      }
      if (!("pair" in known)) return known
      const earlier = refuted.get(writer, reader)
      known.isAssumed = earlier === undefined
      return earlier ?? noFindings
    }

    let findings = visit(resolved(writer), resolved(reader))
    for (let frame = stack.at(-1); frame !== undefined; frame = stack.at(-1)) {
      const next = frame.steps.next(findings)
      if (!next.done) {
        findings = visit(resolved(next.value[0]), resolved(next.value[1]))
        continue
      }
      stack.pop()
      findings = frame.pair.findings.length > 0 ? frame.pair.findings : noFindings
      work.spend(findings.length)
      visited.set(frame.writer, frame.reader, findings)
      if (frame.isAssumed && findings.length > 0) {
        refuted.set(frame.writer, frame.reader, findings)
        isExact = false
      }
    }
    if (isExact) return describe(findings, comparison)
  }
}

function* compareNodes(pair: Pair, writer: SchemaNode, reader: SchemaNode): Steps {
  if (writer.kind !== reader.kind) {
    if (writer.kind === "never" || reader.kind === "any" || (writer.isBytes && reader.isBytes)) return
    if (!(yield* fitsThroughMember(writer, reader))) pair.refuse("TYPE_CHANGED")
    return
  }
  if ("limits" in writer && "limits" in reader) compareLimits(pair, writer.kind, writer.limits, reader.limits)
  if (writer.kind === "string" && reader.kind === "string") {
    pair.work.spend((reader.pattern?.length ?? 0) * stepsPerChar)
    if (reader.pattern !== undefined && reader.pattern !== writer.pattern)
      pair.refuse(writer.pattern === undefined ? "PATTERN_ADDED" : "PATTERN_CHANGED", "/pattern")
  } else if ("values" in writer && "values" in reader) {
    if (pair.contains(reader.values, writer.values)) return
    const isNarrowed = pair.contains(writer.values, reader.values)
    pair.refuse(isNarrowed ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED", `/${writer.kind}`)
  } else if (writer.kind === "not" && reader.kind === "not") {
    if ((yield [reader.forbidden, writer.forbidden]).length > 0) pair.refuse("NOT_TYPE_EXTENDED", "/not")
  } else if (writer.kind === "number" && reader.kind === "number") compareNumbers(pair, writer, reader)
  else if (writer.kind === "object" && reader.kind === "object") yield* compareObjects(pair, writer, reader)
  else if (writer.kind === "array" && reader.kind === "array") yield* compareArrays(pair, writer, reader)
  else if (writer.kind === "combined" && reader.kind === "combined") yield* compareCombined(pair, writer, reader)
}

function compareLimits(pair: Pair, kind: TypeKind, writer: Limits, reader: Limits): void {
  const stems: Readonly<Record<string, LimitStem>> = limitKeywords[kind]
  for (const keyword in stems) {
    const read = reader[keyword]
    const written = writer[keyword]
    if (read === undefined || read === written) continue
    const stem = stems[keyword]!
    const isUpper = stem.includes("MAX")
    if (written === undefined) pair.refuse(`${stem}_ADDED`, `/${keyword}`)
    else if (isUpper && read < written) pair.refuse(`${stem}_DECREASED`, `/${keyword}`)
    else if (!isUpper && read > written) pair.refuse(`${stem}_INCREASED`, `/${keyword}`)
  }
}

function compareNumbers(pair: Pair, writer: NumberNode, reader: NumberNode): void {
  if (reader.isInteger && !writer.isInteger) pair.refuse("TYPE_NARROWED")
  const written = writer.multipleOf
  const read = reader.multipleOf
  if (read === undefined || read === written) return
  if (written === undefined) pair.refuse("MULTIPLE_OF_ADDED", "/multipleOf")
  else {
    pair.work.spend(written.length + read.length)
    if (!isMultiple(written, read))
      pair.refuse(isMultiple(read, written) ? "MULTIPLE_OF_EXPANDED" : "MULTIPLE_OF_CHANGED", "/multipleOf")
  }
}
