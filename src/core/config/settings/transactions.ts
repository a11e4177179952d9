/** Declares the broker settings of transactions and idempotent producers. */
import { live, none, restart } from "../config-entry.js"

export const transactionSettings = [
  none("add.partitions.to.txn.retry.backoff.max.ms", "int", "100", {
    text: "Longest pause before a broker repeats AddPartitionsToTxn.",
    valid: "[0,...]",
  }),
  none("add.partitions.to.txn.retry.backoff.ms", "int", "20", {
    text: "First pause before a broker repeats AddPartitionsToTxn.",
    valid: "[1,...]",
  }),
  restart("ottla.idempotency.keys.bytes.max", "long", "-1", {
    text: "Memory of a broker for the idempotency keys of HTTP requests. -1: it follows the limits of heap and memory.",
    valid: "[-1,...]",
  }),
  restart("ottla.producer.entries.max", "long", "-1", {
    text: "Largest number of pairs of an idempotent producer and a partition on a broker. -1: it follows the limits of heap and memory.",
    valid: "[-1,...]",
  }),
  restart("producer.id.expiration.check.interval.ms", "int", "600000", {
    text: "Time between checks for expired producer ids.",
    valid: "[1,...]",
    internal: true,
  }),
  live("producer.id.expiration.ms", "int", "86400000", {
    text: "A partition forgets an idempotent producer after this time without a batch.",
    valid: "[1,...]",
  }),
  none("transaction.abort.timed.out.transaction.cleanup.interval.ms", "int", "10000", {
    text: "Time between checks for transactions that have exceeded their time limit.",
    valid: "[1,...]",
  }),
  restart("transaction.max.timeout.ms", "int", "900000", {
    text: "Longest time limit of a transaction that a producer may request.",
    valid: "[1,...]",
  }),
  none("transaction.partition.verification.enable", "boolean", "true", {
    text: "Verifies with the coordinator that a partition belongs to a transaction before its records are stored.",
    updateMode: "cluster-wide",
  }),
  restart("transaction.remove.expired.transaction.cleanup.interval.ms", "int", "3600000", {
    text: "Time between removals of expired transactional ids.",
    valid: "[1,...]",
  }),
  none("transaction.state.log.load.buffer.size", "int", "5242880", {
    text: "Size of a read when the transaction coordinator loads its state.",
    valid: "[1,...]",
  }),
  restart("transaction.state.log.min.isr", "int", "2", {
    text: "`min.insync.replicas` of `__transaction_state`.",
    valid: "[1,...]",
  }),
  restart("transaction.state.log.num.partitions", "int", "50", {
    text: "Number of partitions of `__transaction_state`; counts when the topic is created.",
    valid: "[1,...]",
  }),
  restart("transaction.state.log.replication.factor", "short", "3", {
    text: "Number of replicas of `__transaction_state`; counts when the topic is created.",
    valid: "[1,...]",
  }),
  restart("transaction.state.log.segment.bytes", "int", "104857600", {
    text: "Segment size of `__transaction_state`; counts when the topic is created.",
    valid: "[1,...]",
  }),
  none("transaction.two.phase.commit.enable", "boolean", "false", {
    text: "Allows transactions that are coordinated by another system.",
  }),
  restart("transactional.id.expiration.ms", "int", "604800000", {
    text: "A transactional id is forgotten after this time without a transaction.",
    valid: "[1,...]",
  }),
] as const
