/** Creates the coordinator of idempotency keys. */
import type { InternalTopicSettings } from "../../../broker/requests/internal-topic-creation.js"
import { budgetSizes } from "../../../core/config/budget-sizes.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import { idempotencyKeysTopic, KeyCoordinator } from "../../../broker/coordinator/keys/key-coordinator.js"
import { offsetsTopicSettings } from "./groups.js"
import type { BrokerPart, PartContext } from "./part.js"

export function keysPart(context: PartContext): BrokerPart<"keys"> {
  const { env, configs } = context.node
  const keys = new KeyCoordinator(
    { ...context, env, batchBytesMax: () => configs.logConfig(idempotencyKeysTopic).maxMessageBytes },
    budgetSizes(env.resources, context.config).idempotencyKeyBytes,
  )
  return {
    services: { keys },
    onServing: () => keys.shards.followLeaderships(),
    conditions: () => [keys.budget.condition() ?? []].flat(),
    collect: (samples) => keys.budget.collect(samples),
    stop: () => keys.shards.stop(),
  }
}

export const keysTopicSettings = (config: ServerConfig): InternalTopicSettings => ({
  ...offsetsTopicSettings(config),
  numPartitions: 12,
  configs: {
    "cleanup.policy": "compact",
    "compression.type": "producer",
    // Every entry gets a tombstone, and a new coordinator reads all that are left.
    "delete.retention.ms": "600000",
    "max.message.bytes": String(8 << 20),
    "segment.bytes": String(16 << 20),
  },
})
