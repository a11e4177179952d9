/**
 * Checks that tenants share the places of workers, in a cluster without faults.
 *
 * A tenant with slow jobs begins alone, and must get all places. Then one with quick jobs joins. When the slow jobs of
 * that moment have ended, each tenant must have about half of the places.
 */
import { pause } from "../../../src/core/env/waiting.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import { ViolationError } from "../../history.js"
import type { JobsSite } from "./site.js"

export interface PlacesOptions {
  readonly workers: number
  /** All workers together have an even number of places. */
  readonly concurrency: number
  /** The partitions of each tenant. */
  readonly slow: readonly number[]
  readonly quick: readonly number[]
  /** With 0, workers could fetch ahead. */
  readonly quickMs: number
}

export const allPartitions = [0, 1, 2, 3, 4, 5] as const
const [group, topic] = ["tenants", "tenant-jobs"]
const slowMs = 300
const sampleMs = 10
/** The quick tenant's sender keeps so many jobs waiting for each place. */
const backlogPerPlace = 100
/** Parts of all places, on average. A place is also empty while its worker fetches the next job. */
const shareMin = { alone: 0.9, slow: 0.35, quick: 0.4 } as const

export function drawPlaces(random: SeededRandom): PlacesOptions {
  const [workers, concurrency] = random.pick([
    [1, 2],
    [1, 8],
    [2, 3],
    [3, 4],
    [6, 1],
  ] as const)
  const partitions = () => random.pick([allPartitions, [random.int(6)], [random.int(3), 3 + random.int(3)]])
  return { workers, concurrency, slow: partitions(), quick: partitions(), quickMs: random.pick([20, 40]) }
}

export async function checkPlaces(world: World, site: JobsSite, options: PlacesOptions): Promise<void> {
  const { workers, concurrency, quickMs } = options
  const places = workers * concurrency
  await site.observer.createTopics({ [topic]: allPartitions.length })
  const machines = Array.from({ length: workers }, (_, at) => world.addNode(`tenants-${at}`))
  const clients = machines.map((machine) => site.clientOn(machine))
  const producer = clients[0]!.producer()
  const [sent, started, running] = [
    { slow: 0, quick: 0 },
    { slow: 0, quick: 0 },
    { slow: 0, quick: 0 },
  ]
  const send = (tenant: "slow" | "quick") => {
    const length = started[tenant] + backlogPerPlace * places - sent[tenant]
    const partition = () => options[tenant][sent[tenant]++ % options[tenant].length]!
    return producer.sendAll(Array.from({ length }, () => ({ topic, partition: partition(), value: tenant, tenant })))
  }
  await send("slow")
  const queues = clients.map((client, at) => {
    const queue = client.queue({ group, topics: [topic], priorities: true })
    const handler = async ({ value }: { readonly value: Buffer | null }) => {
      const tenant = `${value}` as "slow" | "quick"
      started[tenant]++
      running[tenant]++
      if (tenant === "slow" || quickMs > 0) await pause(machines[at]!.env.timers, tenant === "slow" ? slowMs : quickMs)
      running[tenant]--
    }
    queue.run(handler, { concurrency }).catch((error: unknown) => (site.failure ??= `a worker of tenants: ${error}`))
    return queue
  })
  const sharesOver = async (ms: number, meanwhile = (): void => {}) => {
    const heldMs = { slow: 0, quick: 0 }
    for (let passedMs = 0; passedMs < ms; passedMs += sampleMs) {
      meanwhile()
      await world.sleep(sampleMs)
      for (const tenant of ["slow", "quick"] as const) heldMs[tenant] += running[tenant] * sampleMs
    }
    return { slow: heldMs.slow / (ms * places), quick: heldMs.quick / (ms * places) }
  }
  const demand = (what: keyof typeof shareMin, share: number): void => {
    if (share < shareMin[what]) throw new ViolationError(`places: the share "${what}" is only ${share.toFixed(2)}`)
  }
  await site.eventually("a tenant that is alone does not get all places", async () => running.slow === places)
  demand("alone", (await sharesOver(slowMs)).slow)
  await send("quick")
  const refill = () => void send("quick").catch((error: unknown) => (site.failure ??= `the quick tenant: ${error}`))
  await sharesOver(slowMs, refill)
  const { slow, quick } = await sharesOver(3 * slowMs, refill)
  demand("slow", slow)
  demand("quick", quickMs > 0 ? quick : 1 - slow)
  await Promise.all(queues.map((queue) => queue.close()))
}
