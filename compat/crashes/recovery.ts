/** Waits for a cluster that recovers from a crash: repeats requests that it refuses meanwhile. */
import { setTimeout as pause } from "node:timers/promises"
import { Errors } from "../../src/core/protocol/errors.js"
import { BrokerError, type WireClient } from "../../verify/harness/wire-client.js"

const recoveryMsMax = 30_000
const askAgainMs = 20

export function expectNoError(what: string, code: number): void {
  if (code !== 0) throw new BrokerError(what, code)
}

/** Repeats `ask` after a BrokerError, up to a time limit. Other errors, such as a lost connection, end it at once. */
export async function patiently<T>(ask: () => Promise<T>): Promise<T> {
  for (const deadlineMs = Date.now() + recoveryMsMax; ; await pause(askAgainMs)) {
    try {
      return await ask()
    } catch (error) {
      if (!(error instanceof BrokerError) || Date.now() > deadlineMs) throw error
    }
  }
}

export const untilInSync = (client: WireClient, topic: string): Promise<void> =>
  patiently(async () => {
    const { errorCode, partitions } = await client.describe(topic)
    expectNoError(`Metadata of ${topic}`, errorCode)
    if (
      partitions.some(
        ({ leader, isrNodes, replicaNodes }) => leader === undefined || isrNodes.length < replicaNodes.length,
      )
    )
      throw new BrokerError(`the replicas of ${topic} are not in sync`, Errors.NOT_ENOUGH_REPLICAS)
  })
