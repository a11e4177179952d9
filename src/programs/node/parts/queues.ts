/** Creates what a broker has for queues: their definitions, the writer of their letters, and their retention. */
import { RoutingLetterWriter } from "../../../broker/queues/letter-writer.js"
import { QueueDefinitions } from "../../../broker/queues/queue-definitions.js"
import { QueueRetention } from "../../../broker/queues/queue-retention.js"
import { BrokerPeers } from "../../../core/net/broker-peers.js"
import { RecurringWork } from "../../../broker/storage/recurring-work.js"
import type { BrokerPart, PartContext } from "./part.js"

const checkPauseMsMin = 1000

export function queuesPart(context: PartContext): BrokerPart<"queues" | "letters"> {
  const { config, node, logs, metadata, services, onBroken } = context
  const peers = new BrokerPeers(context)
  const retention = new QueueRetention(services, logs, onBroken)
  let work: RecurringWork | undefined
  let isStopped = false
  return {
    services: {
      queues: new QueueDefinitions(node.env.clock, metadata, () => services().channel),
      letters: new RoutingLetterWriter(services, peers),
    },
    onServing() {
      if (work !== undefined || isStopped) return
      const retentionMs = config.long("log.retention.check.interval.ms")
      const cleanerMs = (): number => Math.max(checkPauseMsMin, node.configs.brokerNumber("log.cleaner.backoff.ms"))
      let limitedMs = Number.NEGATIVE_INFINITY
      work = new RecurringWork(node.env)
      work.every(
        () => Math.min(retentionMs, cleanerMs()),
        async () => {
          const nowMs = node.env.clock.monotonicMs()
          const appliesLimits = nowMs + cleanerMs() > limitedMs + retentionMs
          if (appliesLimits) limitedMs = nowMs
          retention.check(appliesLimits)
        },
      )
    },
    conditions: () => retention.conditions(),
    collect() {},
    stop() {
      isStopped = true
      retention.stop()
      peers.close()
      void work?.close()
    },
  }
}
