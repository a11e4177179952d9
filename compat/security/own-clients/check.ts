/** Checks Ottla's client, its kafkajs API, its command and its scripts with a secured Apache Kafka. */
import type { Check } from "../../check.js"
import { checkClient } from "./client.js"
import { checkCommand, compareTools } from "./commands.js"
import { checkFacade } from "./facade.js"
import { type SecuredKafka, startSecuredKafka } from "./secured-kafka.js"

/** Runs all parts, also after a failure. */
async function withKafka(...parts: ((kafka: SecuredKafka) => Promise<string>)[]): Promise<string> {
  const kafka = await startSecuredKafka()
  const notes: string[] = []
  const failures: Error[] = []
  for (const part of parts)
    await part(kafka).then(
      (note) => notes.push(note),
      (error: Error) => failures.push(error),
    )
  await kafka.stop()
  if (failures.length > 0) throw failures.length === 1 ? failures[0] : new Error(failures.join("\n"))
  return notes.join(", ")
}

export const ownClientChecks: readonly Check[] = [
  {
    name: "security-own-clients",
    about: "Ottla's clients with a secured Apache Kafka",
    needsBroker: false,
    run: () => withKafka(checkClient, checkFacade, checkCommand, (kafka) => compareTools(kafka, false)),
  },
  {
    name: "security-own-scripts",
    about: "all steps of Ottla's security scripts beside the Java tools",
    needsBroker: false,
    run: () => withKafka((kafka) => compareTools(kafka, true)),
  },
]
