/** Checks that the balancer comes to rest when the faults have ended (LIV7). */
import { describeConditions } from "../../../src/core/protocol/messages/describe-conditions.js"
import type { PartitionStates } from "../../checkers/cluster/partition-states.js"
import { ViolationError } from "../../history.js"
import type { ClusterClient } from "./cluster-client.js"
import type { ClusterModel } from "./model.js"

const endsWithinMs = 120_000
/** The balancer plans once in five delays. So it has planned again in this many. */
const restingDelays = 7

/** `brokerId`: of the broker that does the balancer's work when all are running. */
export async function movesEnd(model: ClusterModel, states: PartitionStates, client: ClusterClient, brokerId: number) {
  const { world, options } = model
  const untilMs = world.nowMs + endsWithinMs
  let rest = { changes: states.replicaChanges, sinceMs: world.nowMs }
  while (world.nowMs - rest.sinceMs < restingDelays * options.balancer!.delayMs) {
    await world.sleep(500)
    await client.refresh()
    const connection = await client.connectionTo(brokerId)
    const answer = await connection?.send(describeConditions, 0, { nodeId: brokerId }, 5000)
    const status = answer?.ok ? answer.value.balancer : "does not respond"
    if (status.startsWith("has nothing to move") && states.replicaChanges === rest.changes) continue
    rest = { changes: states.replicaChanges, sinceMs: world.nowMs }
    if (world.nowMs < untilMs) continue
    model.verify()
    throw new ViolationError(
      `liveness: LIV7: the moves have not ended after ${endsWithinMs} ms: the balancer ${status}`,
    )
  }
  client.close()
}
