/** Creates what a broker has for queues: their definitions, their letters and outcomes, and their retention. */
import { type FindOpenLetter, LetterRetention } from "../../../broker/queues/letter-retention.js"
import { RoutingLetterWriter } from "../../../broker/queues/letter-writer.js"
import { OutcomeIndexes } from "../../../broker/queues/outcome-indexes.js"
import { RoutingOutcomeStore } from "../../../broker/queues/outcome-store.js"
import { QueueDefinitions } from "../../../broker/queues/queue-definitions.js"
import { QueueRetention } from "../../../broker/queues/queue-retention.js"
import { BrokerPeers } from "../../../core/net/broker-peers.js"
import { RecurringWork } from "../../../broker/storage/recurring-work.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import type { BrokerPart, PartContext } from "./part.js"

const checkPauseMsMin = 1000

/** `security`: of connections to the brokers of this cluster. */
export function queuesPart(
  context: PartContext,
  security: ConnectionSecurity | undefined,
): BrokerPart<"queues" | "letters" | "outcomes" | "outcomeIndexes"> {
  const { config, node, logs, metadata, services, onBroken } = context
  const peers = new BrokerPeers(context)
  const retention = new QueueRetention(services, logs, onBroken)
  const outcomeIndexes = new OutcomeIndexes(services, onBroken)
  const stopped = new AbortController()
  const findOpen: FindOpenLetter = async (search) => {
    // Most brokers never need the client's code.
    const { findOpenLetter } = await import("../open-letters.js")
    const address = context.endpointOf(context.nodeId)
    if (address === undefined || stopped.signal.aborted) return new Error("this broker does not serve")
    return findOpenLetter({ env: node.env, address, security, stopped: stopped.signal }, search)
  }
  const letterRetention = new LetterRetention(services, logs, findOpen, onBroken)
  let work: RecurringWork | undefined
  return {
    services: {
      queues: new QueueDefinitions(node.env.clock, metadata, () => services().channel),
      letters: new RoutingLetterWriter(services, peers),
      outcomes: new RoutingOutcomeStore(services, peers, outcomeIndexes),
      outcomeIndexes,
    },
    onServing() {
      if (work !== undefined || stopped.signal.aborted) return
      const retentionMs = config.long("log.retention.check.interval.ms")
      const cleanerMs = (): number => Math.max(checkPauseMsMin, node.configs.brokerNumber("log.cleaner.backoff.ms"))
      let limitedMs = Number.NEGATIVE_INFINITY
      work = new RecurringWork(node.env)
      work.every(
        () => Math.min(retentionMs, cleanerMs()),
        logs.gate.guard(work, async () => {
          const nowMs = node.env.clock.monotonicMs()
          const appliesLimits = nowMs + cleanerMs() > limitedMs + retentionMs
          if (appliesLimits) limitedMs = nowMs
          retention.check(appliesLimits)
          letterRetention.check(appliesLimits)
        }),
      )
    },
    conditions: () => [...retention.conditions(), ...letterRetention.conditions()],
    collect() {},
    stop() {
      stopped.abort()
      letterRetention.stop()
      retention.stop()
      outcomeIndexes.stop()
      peers.close()
      void work?.close()
    },
  }
}
