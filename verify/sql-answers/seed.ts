/** Runs one seed, and describes it for the reader of a failure. */
import type { PGlite } from "@electric-sql/pglite"
import { jsonOf } from "./fields.js"
import { play } from "./play.js"
import { answersOf } from "./postgres.js"
import type { Scenario, Step } from "./scenario.js"
import { allTraits, type Trait } from "./traits.js"

const indented = (text: string): string => text.replace(/^/gm, "  ")

/** Returns a text for each mode that has failed. */
export async function failuresOf(db: PGlite, scenario: Scenario): Promise<string[]> {
  try {
    const failures = await play(scenario, await answersOf(db, scenario))
    return [...failures].map(([mode, text]) => `${mode}: ${text}`)
  } catch (error) {
    return [`run: ${error instanceof Error ? error.stack : error}`]
  }
}

export function failureText(scenario: Scenario, failures: readonly string[], allowed: readonly Trait[]): string {
  const { seed, query, runner, traits, statements, steps } = scenario
  const topics = query.relation.sources.map(
    ({ name, keyedBy, hash, firstPartitions, partitions }) =>
      `${name}: keyed by ${keyedBy}, ${hash}, ${firstPartitions < partitions ? `${firstPartitions} and then ` : ""}${partitions} partitions`,
  )
  const option = allowed.length < allTraits.length ? ` --traits ${allowed.join() || "none"}` : ""
  const lines = [
    ...topics,
    `${statements.declarations};`,
    `${query.isOnlyPulled ? statements.pull : statements.saved};`,
    `steps: ${steps.map((step) => (step.kind === "write" ? `write ${step.records.length}` : step.kind)).join(", ")}`,
    ...failures,
    `repeat it with: npm run check -- sql --seed ${seed}${option}`,
  ]
  return `seed ${seed} FAILED (${query.shape}; ${runner}; traits: ${[...traits].join(", ") || "none"})\n${indented(lines.join("\n"))}`
}

function stepText(step: Step): string[] {
  if (step.kind !== "write") return [step.kind === "wait" ? `wait ${step.ms} ms` : step.kind]
  return step.records.map(
    ({ n, source, partition, key, timeMs, fields }) =>
      `  ${source.name}-${partition} ${new Date(timeMs).toISOString()} ${key} ${fields && jsonOf(source, n, fields)}`,
  )
}

/** All steps and records, and the statements of both systems. */
export const scenarioText = ({ steps, statements, query }: Scenario): string =>
  [
    ...steps.flatMap(stepText),
    ...Object.entries(statements).map(([name, text]) => `${name}:\n${indented(text)}`),
    `PostgreSQL:\n${indented(query.postgres)}`,
    `PostgreSQL, for the pull query:\n${indented(query.postgresForPull)}`,
  ].join("\n")
