/** Finds the brokers that lead the partitions of a topic. */
import type { WireClient } from "../../verify/harness/wire-client.js"

export interface Leader {
  readonly port: number
  /** In ascending order, and not empty. */
  readonly partitions: readonly number[]
}

export async function leadersOf(client: WireClient, topic: string): Promise<Leader[]> {
  const { brokers, topics } = await client.metadata([topic])
  return brokers.flatMap(({ nodeId, port }) => {
    const led = topics[0]!.partitions.flatMap((each) => (each.leaderId === nodeId ? [each.partitionIndex] : []))
    return led.length === 0 ? [] : [{ port, partitions: led.sort((a, b) => a - b) }]
  })
}
