/** Creates the transaction coordinator of a broker, and the senders of markers and confirmations. */
import { MarkerSender } from "../../../broker/coordinator/transaction/marker-sender.js"
import {
  TransactionCoordinator,
  transactionStateTopic,
} from "../../../broker/coordinator/transaction/transaction-coordinator.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import { addOrVerify } from "../../../broker/requests/api/add-partitions-to-txn.js"
import { writeMarkers } from "../../../broker/requests/api/write-txn-markers.js"
import type { InternalTopicSettings } from "../../../broker/requests/internal-topic-creation.js"
import { TransactionConfirmations } from "../../../broker/requests/transaction-confirmations.js"
import { collectTransactions } from "../node-metrics.js"
import type { BrokerPart, PartContext } from "./part.js"

/** The newest version. Requests of other brokers have the highest version that both support. */
const addPartitionsToTxnVersion = 5

export function transactionsPart(context: PartContext): BrokerPart<"transactions" | "transactionConfirmations"> {
  const { config, node, logs, replicas, image, services, onBroken } = context
  const { env, configs } = node
  const markers = new MarkerSender({
    ...context,
    env,
    writeHere: (request) => writeMarkers(services(), request),
    onBroken,
  })
  const transactions = new TransactionCoordinator({
    env,
    replicas,
    settings: {
      maxTimeoutMs: config.int("transaction.max.timeout.ms"),
      idExpirationMs: config.int("transactional.id.expiration.ms"),
      expiryCheckIntervalMs: config.int("transaction.remove.expired.transaction.cleanup.interval.ms"),
    },
    markers,
    image,
    trustedWallMs: () => logs.trustedClock.wallMs(),
    batchBytesMax: () => configs.logConfig(transactionStateTopic).maxMessageBytes,
    isInDoubt: () => services().outdatedMetadata.isInDoubt,
    newProducerId: () => services().producerIds.next(),
    onBroken,
  })
  const confirmations = new TransactionConfirmations({
    ...context,
    confirmHere: (transaction) => addOrVerify(services(), transaction, addPartitionsToTxnVersion),
  })
  return {
    services: { transactions, transactionConfirmations: confirmations },
    onMetadata() {
      markers.onMetadata()
      confirmations.onMetadata()
    },
    onServing: () => transactions.onMetadata(),
    collect: (samples) => collectTransactions(samples, transactions, env.clock.wallMs()),
    stop() {
      transactions.stop()
      markers.stop()
      confirmations.stop()
    },
  }
}

export const transactionTopicSettings = (config: ServerConfig): InternalTopicSettings => ({
  numPartitions: config.int("transaction.state.log.num.partitions"),
  replicationFactor: config.int("transaction.state.log.replication.factor"),
  replicationFactorIsDefault: !config.values.has("transaction.state.log.replication.factor"),
  minimumIsDefault: !config.values.has("transaction.state.log.min.isr"),
  configs: {
    "unclean.leader.election.enable": "false",
    "compression.type": "uncompressed",
    "cleanup.policy": "compact",
    "min.insync.replicas": String(config.int("transaction.state.log.min.isr")),
    "segment.bytes": String(config.int("transaction.state.log.segment.bytes")),
  },
})
