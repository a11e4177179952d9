/** Generates what happens in one seed: the statements, and the order of writes, starts, stops and comparisons. */
import { SeededRandom } from "../../src/core/sim/random.js"
import { generateQuery, type Query } from "./queries.js"
import { backlogRecordsMax, Records, type SourceRecord } from "./records.js"
import { declarationOf, generateSources } from "./sources.js"
import { chooseTraits, type Trait, type Traits } from "./traits.js"

export type Step =
  | { readonly kind: "write"; readonly records: readonly SourceRecord[] }
  | { readonly kind: "wait"; readonly ms: number }
  /** `written` is the number of records so far. */
  | { readonly kind: "compare"; readonly written: number }
  | { readonly kind: "add partitions" | "start" | "stop" | "kill" }

export interface Scenario {
  readonly seed: number
  readonly traits: Traits
  readonly query: Query
  /** What runs the saved query. */
  readonly runner: "command" | "service"
  readonly beforeFirstRow: "first" | "none"
  readonly statements: Readonly<Record<"declarations" | "saved" | "push" | "pull", string>>
  readonly records: readonly SourceRecord[]
  readonly steps: readonly Step[]
}

export const resultName = "answer"

function generateSteps(random: SeededRandom, traits: Traits, query: Query, records: Records): Step[] {
  const steps: Step[] = []
  const write = (...what: Parameters<Records["add"]>): void =>
    void steps.push({ kind: "write", records: records.add(...what) })
  const wait = (): void => void steps.push({ kind: "wait", ms: random.magnitude(1, 1000) })
  const compare = (): void => {
    steps.push({ kind: "compare", written: records.all.length })
    records.markJoined()
  }
  const third = query.isOnlyPulled || random.chance(0.85) ? random.between(4, backlogRecordsMax / 3) : 0
  const { sources } = query.relation
  // Without rows at the beginning, few records would find a partner.
  write(third, sources.length > 1 && !query.relation.isTable && random.chance(0.8) ? sources.slice(1) : sources)
  write(third)
  steps.push({ kind: "add partitions" })
  records.hasAllPartitions = true
  write(third)
  if (query.isOnlyPulled) return steps

  steps.push({ kind: "start" })
  for (let rounds = random.between(1, 3); rounds > 0; rounds--) {
    records.beginRound()
    if (random.chance(0.5)) compare()
    else wait()
    if (traits.has("restarts") && random.chance(0.6)) {
      write(random.int(10))
      steps.push({ kind: "wait", ms: random.int(250) }, { kind: random.pick(["stop", "kill"] as const) })
      write(random.int(20))
      steps.push({ kind: "start" })
    }
    for (let bursts = random.between(1, 3); bursts > 0; bursts--) {
      write(random.between(3, 12))
      wait()
    }
  }
  compare()
  return steps
}

export function generateScenario(seed: number, allowed: readonly Trait[]): Scenario {
  const random = new SeededRandom(`sql ${seed}`)
  const traits = chooseTraits(random.fork("traits"), allowed)
  const sources = generateSources(random.fork("sources"), traits)
  const query = generateQuery({ random: random.fork("query"), traits, sources })
  const records = new Records(random.fork("records"), traits, query)
  const steps = generateSteps(random.fork("steps"), traits, query, records)
  const { select, relation, isTable, emit } = query
  const saved = `CREATE ${isTable ? "TABLE" : "STREAM"} ${resultName} AS ${select} EMIT ${emit}`
  const beforeFirstRow = random.fork("first rows").pick(["first", "none"] as const)
  const set = `SET 'ottla.before.first.row' = '${beforeFirstRow}';\n`
  const statements = {
    declarations: relation.sources.map(declarationOf).join(";\n"),
    saved: set + (relation.writer === undefined ? saved : `${relation.writer};\n${saved}`),
    push: `${set}${select} EMIT ${emit}`,
    pull: query.selectForPull,
  }
  return {
    seed,
    traits,
    query,
    runner: random.pick(["command", "service"] as const),
    beforeFirstRow,
    statements,
    records: records.all,
    steps,
  }
}
