/**
 * Runs the checks of several real clients through `ottla tap`. They must pass as if the tap were not there, and the tap
 * must be able to decode all requests and responses.
 */
import { startOttla } from "../../verify/harness/broker-process.js"
import type { Check, CheckContext } from "../check.js"
import { parseAddress } from "../../verify/harness/wire-client.js"
import { expect, Skip } from "../work.js"
import { franzGo } from "./franz-go.js"
import { kafkaPython } from "./kafka-python.js"
import { kafkajs } from "./kafkajs.js"
import { kafkajsGroups } from "./kafkajs-groups.js"
import { kcat } from "./kcat.js"
import { nodeRdkafka } from "./node-rdkafka.js"
import { platformaticKafka } from "./platformatic-kafka.js"

/** Only the full run builds addons. */
const addons: readonly Check[] = process.env.OTTLA_COMPAT_FULL === "1" ? [nodeRdkafka] : []
const clients: readonly Check[] = [kafkajs, kafkajsGroups, platformaticKafka, ...addons, kcat, kafkaPython, franzGo]

interface Exchange {
  readonly api: string
  readonly version: number
  readonly outcome: string
  readonly unread: string | null
}

export const tap: Check = {
  name: "tap",
  about: "ottla tap in front of the broker",
  needsAllBrokers: true,
  async run(context) {
    const proxy = startOttla(["tap", "-b", context.bootstrap, "--listen", "127.0.0.1:0", "-o", "json", "--records"])
    const lines: string[] = []
    proxy.onLine((line, stream) => stream === "stdout" && lines.push(line))
    const bootstrap = (await proxy.printed(/connect to (\S+)/))[1]!
    await passThrough({ ...context, ...parseAddress(bootstrap), bootstrap }).finally(() => proxy.end("SIGINT"))
    const exchanges = lines.map((line) => JSON.parse(line) as Exchange)
    const unread = exchanges.filter((each) => each.unread !== null || each.outcome === "unasked")
    expect(unread.length === 0, `ottla tap could not decode: ${JSON.stringify(unread.slice(0, 3))}`)
    return `${exchanges.length} exchanges of ${clients.map(({ name }) => name).join(", ")}`
  },
}

async function passThrough(context: CheckContext): Promise<void> {
  for (const client of clients) {
    const topic = (purpose: string) => context.topic(`tap-${purpose}`)
    try {
      await client.run({ ...context, topic })
    } catch (error) {
      if (error instanceof Skip) throw error
      throw new Error(`${client.name}: ${error instanceof Error ? error.message : error}`)
    }
  }
}
