/** `kafka-transactions.sh`: lists, describes and aborts transactions, and finds those that hang. */
import { ownValue } from "../../../core/base/own-value.js"
import type { Admin, HangingTransaction, TopicPartition } from "../../../client/index.js"
import { exitCodes, OptionError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { findHanging, partitionsOf } from "../transaction/hanging.js"
import { visible } from "../../command/text.js"
import { numberOf, type Options, readOptions, required } from "./options.js"
import { print, withCluster } from "./tool.js"

type Action = (io: Io, admin: Admin, options: Options) => Promise<number | undefined>

const actions: Readonly<Record<string, Action>> = {
  list,
  describe,
  "describe-producers": describeProducers,
  abort,
  "find-hanging": printHanging,
  forceTerminateTransaction: forceTerminate,
}

const spec = {
  topic: "value",
  partition: "value",
  "broker-id": "value",
  "transactional-id": "value",
  transactionalId: "value",
  "transactional-id-pattern": "value",
  "duration-filter": "value",
  "max-transaction-timeout": "value",
  "start-offset": "value",
  "producer-id": "value",
  "producer-epoch": "value",
  "coordinator-epoch": "value",
} as const

const minuteMs = 60_000
/** In minutes. */
const timeoutDefault = 15

export async function transactions(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions(spec, args)
  const names = Object.keys(actions).join(", ")
  const [name = ""] = options.operands
  const action = ownValue(actions, name)
  if (action === undefined)
    throw new OptionError(name === "" ? `Write one of the commands ${names}` : `Invalid command ${name}: use ${names}`)
  return withCluster(io, options, ({ admin }) => action(io, admin, options))
}

async function list(io: Io, admin: Admin, options: Options): Promise<undefined> {
  const longerThanMs = numberOf(options, "duration-filter")
  const pattern = options.value("transactional-id-pattern")
  const listed = await admin.listTransactions({
    ...(longerThanMs !== undefined && { longerThanMs }),
    ...(pattern !== undefined && { pattern }),
  })
  printTable(
    io,
    ["TransactionalId", "Coordinator", "ProducerId", "TransactionState"],
    listed.map(({ transactionalId, coordinator, producerId, state }) => [
      transactionalId,
      coordinator,
      producerId,
      state,
    ]),
  )
}

async function describe(io: Io, admin: Admin, options: Options): Promise<number | undefined> {
  const transactionalId = required(options, "transactional-id")
  const [found] = await admin.describeTransactions([transactionalId])
  if (found?.error !== undefined) {
    const what = `Failed to describe transaction state of transactional-id \`${transactionalId}\``
    return found.error.code === "TRANSACTIONAL_ID_NOT_FOUND"
      ? fail(
          io,
          `${what}: DescribeTransactions request for transactionalId \`${transactionalId}\` failed because the ID could not be found.`,
        )
      : fail(io, what, found.error)
  }
  const { coordinator, producerId, producerEpoch, state, timeoutMs, startedMs, partitions } = found!
  printTable(
    io,
    [
      "CoordinatorId",
      "TransactionalId",
      "ProducerId",
      "ProducerEpoch",
      "TransactionState",
      "TransactionTimeoutMs",
      "CurrentTransactionStartTimeMs",
      "TransactionDurationMs",
      "TopicPartitions",
    ],
    [
      [
        coordinator,
        transactionalId,
        producerId,
        producerEpoch,
        state,
        timeoutMs,
        startedMs ?? "None",
        startedMs === undefined ? "None" : Date.now() - startedMs,
        partitions.map(nameOf).join(","),
      ],
    ],
  )
  return undefined
}

async function describeProducers(io: Io, admin: Admin, options: Options): Promise<number | undefined> {
  const place = placeOf(options)
  const broker = numberOf(options, "broker-id")
  const [found] = await admin.describeProducers([place], broker === undefined ? {} : { broker })
  if (found?.error !== undefined) {
    const asked = broker === undefined ? "leader" : `broker ${broker}`
    return fail(io, `Failed to describe producers for partition ${nameOf(place)} on ${asked}`, found.error)
  }
  printTable(
    io,
    [
      "ProducerId",
      "ProducerEpoch",
      "LatestCoordinatorEpoch",
      "LastSequence",
      "LastTimestamp",
      "CurrentTransactionStartOffset",
    ],
    found!.producers.map((each) => [
      each.producerId,
      each.producerEpoch,
      each.coordinatorEpoch,
      each.lastSequence,
      each.lastTimestamp,
      each.transactionStartOffset ?? "None",
    ]),
  )
  return undefined
}

async function abort(io: Io, admin: Admin, options: Options): Promise<number | undefined> {
  const place = placeOf(options)
  const startOffset = numberOf(options, "start-offset")
  const transaction = startOffset === undefined ? named(place, options) : await openAt(admin, place, startOffset)
  if (typeof transaction === "string") return fail(io, transaction)
  const [result] = await admin.abortHangingTransactions([transaction])
  return result?.error === undefined
    ? undefined
    : fail(io, `Failed to abort transaction in ${nameOf(place)}`, result.error)
}

async function forceTerminate(io: Io, admin: Admin, options: Options): Promise<number | undefined> {
  const transactionalId = required(options, "transactionalId")
  const [result] = await admin.fenceProducers([transactionalId])
  return result?.error === undefined
    ? undefined
    : fail(io, `Failed to force terminate transactionalId \`${transactionalId}\``, result.error)
}

/** The transaction that the options describe. */
function named(place: TopicPartition, options: Options): HangingTransaction | string {
  const producerId = numberOf(options, "producer-id")
  if (producerId === undefined)
    return "The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or with --producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)"
  const producerEpoch = numberOf(options, "producer-epoch")
  if (producerEpoch === undefined) return "Missing required argument --producer-epoch"
  const coordinatorEpoch = numberOf(options, "coordinator-epoch")
  if (coordinatorEpoch === undefined) return "Missing required argument --coordinator-epoch"
  return { ...place, producerId: BigInt(producerId), producerEpoch, coordinatorEpoch }
}

/** Returns a message if no transaction starts there. */
async function openAt(admin: Admin, place: TopicPartition, offset: number): Promise<HangingTransaction | string> {
  const [found] = await admin.describeProducers([place])
  if (found?.error !== undefined)
    return `Failed to validate producer state for partition ${nameOf(place)}: ${found.error.message}`
  const producer = found?.producers.find(({ transactionStartOffset }) => transactionStartOffset === BigInt(offset))
  return producer === undefined
    ? `Could not find any open transactions starting at offset ${offset} on partition ${nameOf(place)}`
    : { ...place, ...producer }
}

async function printHanging(io: Io, admin: Admin, options: Options): Promise<number | undefined> {
  const topic = options.value("topic")
  const broker = numberOf(options, "broker-id")
  const partition = numberOf(options, "partition")
  if (topic === undefined && broker === undefined)
    return fail(
      io,
      "The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search",
    )
  if (topic === undefined && partition !== undefined)
    return fail(io, "The --partition argument requires --topic to be provided")
  const places = (await partitionsOf(admin, topic === undefined ? undefined : [topic])).filter(
    (each) => partition === undefined || each.partition === partition,
  )
  const nowMs = Date.now()
  const timeoutMs = (numberOf(options, "max-transaction-timeout") ?? timeoutDefault) * minuteMs
  const hanging = await findHanging(admin, places, broker === undefined ? {} : { broker })
  printTable(
    io,
    [
      "Topic",
      "Partition",
      "ProducerId",
      "ProducerEpoch",
      "CoordinatorEpoch",
      "StartOffset",
      "LastTimestamp",
      "Duration(min)",
    ],
    hanging
      .filter(({ lastTimestamp }) => nowMs - lastTimestamp > timeoutMs)
      .map((each) => [
        each.topic,
        each.partition,
        each.producerId,
        each.producerEpoch,
        each.coordinatorEpoch,
        each.startOffset,
        each.lastTimestamp,
        Math.trunc((nowMs - each.lastTimestamp) / minuteMs),
      ]),
  )
  return undefined
}

function placeOf(options: Options): TopicPartition {
  const topic = required(options, "topic")
  required(options, "partition")
  return { topic, partition: numberOf(options, "partition")! }
}

const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`

function fail(io: Io, what: string, error?: Error): number {
  io.stderr.write(`${error === undefined ? what : `${what}: ${error.message}`}\n`)
  return exitCodes.failed
}

/** Each cell is filled with spaces and ends with a tab, as in Kafka's tables. */
function printTable(io: Io, head: readonly string[], rows: readonly (readonly (string | number | bigint)[])[]): void {
  const lines = [head, ...rows.map((row) => row.map((cell) => visible(String(cell))))]
  const widths = head.map((_, index) => Math.max(...lines.map((line) => line[index]!.length)))
  for (const line of lines) print(io, line.map((cell, index) => `${cell.padEnd(widths[index]!)}\t`).join(""))
}
