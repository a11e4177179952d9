/**
 * Lists the checks of Kafka's tools, and runs them with Ottla's scripts of the same names, which need no Java.
 */
import type { Check } from "../check.js"
import { withOwnTools } from "../kafka.js"
import { groupToolChecks } from "./group-tools.js"
import { kafkaToolChecks } from "./kafka-tools.js"

/** Kafka tools for which Ottla has no script. */
const missing = ["kafka-dump-log", "kafka-e2e-latency"]

/** Kafka's other tools have classes in `kafka-suite`. */
const withJava = /^kafka-(topics|console|verifiable-.*|producer-perf-test|transactions|dump-log|e2e-latency)$/

const all = [...kafkaToolChecks, ...groupToolChecks]

export const javaToolChecks: readonly Check[] = all.filter(({ name }) => withJava.test(name))

export const ownToolChecks: readonly Check[] = all
  .filter(({ name }) => !missing.includes(name))
  .map((check) => ({
    ...check,
    name: `${check.name}.sh`,
    about: "Ottla's own script",
    // Kafka's own tool may already have used the same names on this broker, so these topics and groups get other names.
    run: (context) => withOwnTools(() => check.run({ ...context, topic: (purpose) => context.topic(`${purpose}-sh`) })),
  }))
