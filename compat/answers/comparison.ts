/**
 * Runs scenarios on Ottla and on Apache Kafka, and compares the responses.
 *
 * The variable OTTLA_ANSWERS_ONLY selects the scenarios whose names contain it.
 */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import type { Address } from "../../verify/harness/wire-client.js"
import { startKafka } from "../kafka.js"
import { temporaryDirectory } from "../work.js"
import type { KnownDifference } from "./differences.js"
import { type Scenario, Session, type Step } from "./session.js"

export interface Comparison {
  readonly scenarios: readonly Scenario[]
  readonly settings: Readonly<Record<string, string>>
  readonly differences: readonly KnownDifference[]
  readonly prepare: (address: Address) => Promise<void>
  /** How many scenarios run at the same time. Default: 1. */
  readonly atOnce?: number
}

const shownMax = 40

async function transcript(address: Address, { name, run }: Scenario): Promise<readonly Step[]> {
  const session = new Session(address)
  session.section(name)
  const named = { section: session.section.bind(session) }
  session.section = (part) => named.section(`${name}, ${part}`)
  try {
    await run(session)
  } finally {
    session.close()
  }
  return session.steps
}

interface Difference {
  readonly label: string
  readonly ottla: string
  readonly kafka: string
}

function compare(ottla: readonly Step[], kafka: readonly Step[]): Difference[] {
  const found: Difference[] = []
  for (let index = 0; index < Math.max(ottla.length, kafka.length); index++) {
    const [own, other] = [ottla[index], kafka[index]]
    if (own?.label !== other?.label) {
      found.push({
        label: `${other?.label}`,
        ottla: `the next request was "${own?.label}"`,
        kafka: "the next request was this one",
      })
      break
    }
    if (own!.answer !== other!.answer) found.push({ label: own!.label, ottla: own!.answer, kafka: other!.answer })
  }
  return found
}

/** Returns a summary. Errors: throws if there is a difference that is not known. */
export async function compareAnswers(comparison: Comparison): Promise<string> {
  const { scenarios, settings, differences, prepare, atOnce = 1 } = comparison
  const directory = temporaryDirectory("answers")
  const [own, other] = [join(directory, "ottla"), join(directory, "kafka")]
  mkdirSync(own)
  mkdirSync(other)
  const kafka = await startKafka(other, settings)
  const ottla = await BrokerProcess.start({ dataDirectory: own, settings })
  const addresses = [ottla, kafka].map(({ port }) => ({ host: "127.0.0.1", port }))
  const unexplained: Difference[] = []
  const explained = new Set<string>()
  let asked = 0
  try {
    await Promise.all(addresses.map(prepare))
    const waiting = scenarios.filter(({ name }) => name.includes(process.env.OTTLA_ANSWERS_ONLY ?? "")).values()
    const work = async () => {
      for (const scenario of waiting) {
        const [steps, theirs] = await Promise.all(addresses.map((address) => transcript(address, scenario)))
        asked += theirs!.length
        for (const difference of compare(steps!, theirs!)) {
          const known = differences.find(({ matches }) => matches(difference))
          if (known === undefined) unexplained.push(difference)
          else explained.add(known.reason)
        }
      }
    }
    await Promise.all(Array.from({ length: atOnce }, work))
  } finally {
    await Promise.all([ottla.kill(), kafka.kill()])
  }
  if (unexplained.length > 0) {
    const shown = unexplained.slice(0, Number(process.env.OTTLA_ANSWERS_SHOWN ?? shownMax))
    throw new Error(
      `${unexplained.length} of ${asked} responses differ\n${shown.map(({ label, ottla: a, kafka: b }) => `${label}\n  ottla ${a}\n  kafka ${b}`).join("\n")}`,
    )
  }
  return `${asked} responses compared, ${explained.size} known kinds of difference`
}
