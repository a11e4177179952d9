/** Runs the scenarios of Ottla's queue client with a real broker, all at the same time. */
import { Client } from "../../src/client/index.js"
import { QueueWorld, scenarios } from "../../src/client/queue/fixtures/scenarios.js"
import type { Check } from "../check.js"
import { expect } from "../work.js"

export const ottlaQueue: Check = {
  name: "ottla-queue",
  about: "Ottla's own client",
  needsCalm: "it expects exact delivery counts",
  async run({ bootstrap, topic }) {
    const run = async (scenario: (world: QueueWorld) => Promise<void>, name: string) => {
      await using client = new Client({ bootstrap, logger: {} })
      await scenario(new QueueWorld(client, topic(name)))
    }
    // The first scenario makes the broker create its internal topics, which would disturb those that measure time.
    const all = Object.entries(scenarios)
    await run(all[0]![1], "queue-0")
    const results = await Promise.allSettled(all.slice(1).map(([, each], index) => run(each, `queue-${index + 1}`)))
    const failures = results.flatMap((result, index) =>
      result.status === "rejected" ? [`${all[index + 1]![0]}: ${(result.reason as Error).stack}`] : [],
    )
    expect(failures.length === 0, failures.join("\n"))
    return `${all.length} scenarios`
  },
}
