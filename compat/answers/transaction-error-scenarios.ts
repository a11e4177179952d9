/**
 * Invalid and unusual requests about transactions, in all versions whose errors differ, for the check `answers`.
 *
 * The ordinary course of transactions is in `transaction-scenarios.ts`.
 */
import { hangMs } from "../../verify/harness/until.js"
import { zeroUuid } from "../../src/core/base/ids.js"
import { addOffsetsToTxn } from "../../src/core/protocol/messages/add-offsets-to-txn.js"
import { addPartitionsToTxn } from "../../src/core/protocol/messages/add-partitions-to-txn.js"
import { deleteGroups } from "../../src/core/protocol/messages/delete-groups.js"
import { describeProducers } from "../../src/core/protocol/messages/describe-producers.js"
import { endTxn } from "../../src/core/protocol/messages/end-txn.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { initProducerId } from "../../src/core/protocol/messages/init-producer-id.js"
import { listTransactions } from "../../src/core/protocol/messages/list-transactions.js"
import { offsetDelete } from "../../src/core/protocol/messages/offset-delete.js"
import { offsetFetch } from "../../src/core/protocol/messages/offset-fetch.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { transactionLogKey, transactionLogValue } from "../../src/core/protocol/messages/transaction-records.js"
import { txnOffsetCommit } from "../../src/core/protocol/messages/txn-offset-commit.js"
import { writeTxnMarkers } from "../../src/core/protocol/messages/write-txn-markers.js"
import { batchesIn, buildBatch, recordsOf } from "../../src/core/protocol/record-batch.js"
import { Reader } from "../../src/core/base/reader.js"
import type { Scenario, Session } from "./session.js"
import { begin, isNotConcurrent, type Requests } from "./transaction-scenarios.js"

interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

const batch = (producer: Producer, baseSequence: number, isTransactional = true): Buffer =>
  buildBatch({
    records: [{ value: Buffer.from("v"), timestamp: Date.now() }],
    ...producer,
    baseSequence,
    isTransactional,
  })

async function append(
  t: Requests,
  label: string,
  version: number,
  batches: readonly Buffer[],
  transactionalId: string | null = t.transactionalId,
): Promise<void> {
  await t.session.ask(
    label,
    produce,
    version,
    {
      transactionalId,
      acks: -1,
      timeoutMs: hangMs,
      topicData: [
        {
          name: t.topic,
          topicId: zeroUuid,
          partitionData: batches.map((records, index) => ({ index, records })),
        },
      ],
    },
    { select: ({ responses }) => responses[0]?.partitionResponses.map(({ errorCode }) => errorCode) },
  )
}

/** Each error in the versions of the requests in which it differs. */
async function versions(session: Session): Promise<void> {
  const t = await begin(session, "error-versions", 0)
  const { transactionalId } = t
  const old = await t.init("first")
  for (const version of [9, 10, 11, 12])
    await append(t, "to a partition that was not added", version, [batch(t.current, 0)])
  await t.end("abort", false)
  await t.init("second")
  for (const version of [2, 3, 4, 5])
    await session.ask(
      "fenced",
      initProducerId,
      version,
      {
        transactionalId,
        transactionTimeoutMs: 1000,
        ...(version >= 3 && { producerId: old.producerId + 1_000_000, producerEpoch: 3 }),
      },
      { select: ({ errorCode }) => errorCode },
    )
  await t.init("third")
  for (const version of [0, 1, 2, 3])
    await session.ask("fenced", addPartitionsToTxn, version, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: old.producerId,
      v3AndBelowProducerEpoch: old.producerEpoch,
      v3AndBelowTopics: [{ name: t.topic, partitions: [0] }],
      transactions: [],
    })
  for (const version of [0, 1, 2, 3, 4])
    await session.ask("fenced", addOffsetsToTxn, version, { transactionalId, ...old, groupId: "answers-errors" })
  for (const version of [0, 1, 2, 3, 4, 5])
    await session.ask("fenced", endTxn, version, { transactionalId, ...old, committed: true })
  for (const version of [0, 1, 2, 3, 4, 5])
    for (const [label, producer] of Object.entries({
      fenced: old,
      "not added": t.current,
      "another producer id": { producerId: old.producerId + 1_000_000, producerEpoch: 0 },
    }))
      await session.ask(label, txnOffsetCommit, version, {
        transactionalId,
        groupId: `answers-errors-${version}`,
        memberId: "",
        ...producer,
        topics: [{ name: t.topic, partitions: [{ partitionIndex: 0, committedOffset: 3, committedMetadata: "m" }] }],
      })
}

/** Requests that no correct client sends. */
async function unusual(session: Session): Promise<void> {
  const t = await begin(session, "error-unusual", 0)
  const { transactionalId } = t
  await t.init("first")
  for (const expected of [
    { producerId: 5, producerEpoch: -1 },
    { producerId: -1, producerEpoch: 3 },
  ])
    await t.init("only an id or only an epoch", { expected })
  await t.end("another id", true, { producerId: 1_000_000_000, producerEpoch: 0 })
  await t.add("no partitions", [])
  await t.describe("a transaction without partitions")
  await t.end("commit without partitions", true)
  await t.describe("committed without partitions")
  await t.add("an internal topic", [0], t.current, "__consumer_offsets")
  await t.add("an internal topic", [0], t.current, "__transaction_state")
  await t.add("a topic that does not exist", [0], t.current, "answers-missing")
  await append(t, "no transactional id", 11, [batch(t.current, 0)], null)
  await t.add("partitions 0 and 1", [0, 1])
  await append(t, "not transactional", 11, [batch(t.current, 0, false)])
  await t.end("commit", true)
  for (const version of [0, 2]) {
    const request = { transactionalId, ...t.current, groupId: "" }
    await session.askUntil("no group", addOffsetsToTxn, version, request, isNotConcurrent)
  }
  await session.ask("no transactional id", addOffsetsToTxn, 3, { transactionalId: "", ...t.current, groupId: "g" })
  await session.ask("no transactional id", endTxn, 3, { transactionalId: "", ...t.current, committed: true })
  await session.ask("an unknown transactional id", endTxn, 5, {
    transactionalId: "answers-unknown",
    ...t.current,
    committed: true,
  })
  await t.end("commit without a group", true)
  for (const committedOffset of [-1, 5])
    await session.ask("to a topic that does not exist", txnOffsetCommit, 3, {
      transactionalId,
      groupId: "answers-errors",
      memberId: "",
      ...t.current,
      topics: [
        { name: "answers-missing", partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: "m" }] },
        { name: t.topic, partitions: [{ partitionIndex: 9, committedOffset, committedMetadata: "m" }] },
      ],
    })
}

/** The first batch in a partition must have sequence number 0 with transaction version 2. */
async function sequences(session: Session): Promise<void> {
  for (const version of [0, 2] as const) {
    const t = await begin(session, `error-sequences-${version}`, version)
    await t.init("first")
    if (version === 0) await t.add("both", [0, 1])
    await t.produce("the first batch is missing", 3)
    await t.produce("the first batch", 0)
    await t.produce("the second batch", 1)
    await t.end("abort", false)
    await t.read("after all")
  }
}

async function markers(session: Session): Promise<void> {
  for (const version of [0, 2] as const) {
    const t = await begin(session, `error-markers-${version}`, version)
    await t.init("first")
    if (version === 0) await t.add("partition", [0])
    await t.produce("one", 0)
    const { producerId, producerEpoch } = t.current
    const send = (label: string, other: object = {}, topic = t.topic, partitionIndexes = [0]) =>
      session.ask(
        label,
        writeTxnMarkers,
        2,
        {
          markers: [
            {
              producerId,
              producerEpoch,
              transactionResult: false,
              coordinatorEpoch: 5,
              transactionVersion: version,
              topics: [{ name: topic, partitionIndexes }],
              ...other,
            },
          ],
        },
        { select: ({ markers: results }) => results.map(({ topics }) => topics) },
      )
    await send("a missing topic", {}, "answers-missing")
    await send("a missing partition", {}, t.topic, [9])
    await send("an old epoch", { producerEpoch: producerEpoch - 1 })
    await send("the epoch of the records")
    await send("the next epoch", { producerEpoch: producerEpoch + 1 })
    await send("the next epoch again", { producerEpoch: producerEpoch + 1 })
    await send("an old coordinator", { producerEpoch: producerEpoch + 1, coordinatorEpoch: 4 })
    await send("an old coordinator, next epoch", { producerEpoch: producerEpoch + 2, coordinatorEpoch: 4 })
    await send("a producer without records", { producerId: producerId + 1_000_000 })
    await send("offsets", {}, "__consumer_offsets", [0])
    await send("offsets, an old epoch", { producerEpoch: producerEpoch - 1 }, "__consumer_offsets", [0])
    await send(
      "offsets, an old coordinator",
      { coordinatorEpoch: 4, producerEpoch: producerEpoch + 1 },
      "__consumer_offsets",
      [0],
    )
    await send("offsets, a missing partition", {}, "__consumer_offsets", [99])
    await t.read("after all")
  }
  await session.ask("no markers", writeTxnMarkers, 2, { markers: [] })
}

async function lists(session: Session): Promise<void> {
  const t = await begin(session, "error-lists", 2)
  await t.init("first")
  const list = (label: string, other: object) =>
    session.ask(
      label,
      listTransactions,
      2,
      { stateFilters: [], producerIdFilters: [], durationFilter: -1, transactionalIdPattern: "error-lists", ...other },
      {
        select: ({ transactionStates, ...rest }) => ({
          ...rest,
          transactionStates: transactionStates.map((each) => ({ ...each, producerId: t.idName(each.producerId) })),
        }),
      },
    )
  const all = async (when: string) => {
    for (const stateFilters of [[], ["Empty"], ["Dead"], ["PrepareEpochFence"], ["ongoing"], ["Nothing"]])
      await list(`${when}, states ${stateFilters.join()}`, { stateFilters })
    for (const durationFilter of [0, 1_000_000])
      await list(`${when}, open for ${durationFilter} ms`, { durationFilter })
    await list(`${when}, producer id`, { producerIdFilters: [t.current.producerId] })
    await list(`${when}, another producer id`, { producerIdFilters: [1_000_000_000] })
    await list(`${when}, an invalid pattern`, { transactionalIdPattern: "(", stateFilters: ["Nothing"] })
    await list(`${when}, a part of the id`, { transactionalIdPattern: "error-list" })
  }
  await all("new")
  await t.produce("one", 0)
  await new Promise((resolve) => setTimeout(resolve, 5))
  await all("open")
  await t.end("commit", true)
  await t.end("abort nothing", false)
  await t.describe("ended")
  await all("ended")
  for (const topics of [
    [{ name: "answers-missing", partitionIndexes: [0] }],
    [{ name: t.topic, partitionIndexes: [1, 9] }],
    [{ name: "not/valid", partitionIndexes: [0] }],
    [{ name: "", partitionIndexes: [0] }],
  ])
    await session.ask("other partitions", describeProducers, 0, { topics })
}

/** Offsets of a transaction that are deleted before it ends. */
async function deletedOffsets(session: Session): Promise<void> {
  for (const how of ["offsets", "group", "group with committed offsets"]) {
    const t = await begin(session, `error-deleted-${how.replaceAll(" ", "-")}`, 2)
    await t.init("first")
    const groupId = `answers-${t.transactionalId}`
    const look = (label: string, requireStable: boolean) =>
      session.ask(label, offsetFetch, 8, {
        groupId: "",
        topics: [],
        groups: [{ groupId, topics: [{ name: t.topic, topicId: zeroUuid, partitionIndexes: [0] }] }],
        requireStable,
      })
    if (how === "group with committed offsets") {
      await t.commitOffset("first", groupId)
      await t.end("commit", true)
      await t.init("again")
    }
    await t.commitOffset("pending", groupId)
    await look("pending", true)
    if (how === "offsets")
      await session.ask("pending", offsetDelete, 0, {
        groupId,
        topics: [{ name: t.topic, partitions: [{ partitionIndex: 0 }] }],
      })
    else await session.ask("pending", deleteGroups, 2, { groupsNames: [groupId] })
    await look("deleted", true)
    await t.end("commit after the offsets were deleted", true)
    await t.init("second")
    await look("committed after deletion", true)
  }
}

/** A transaction that its coordinator aborts because of its time limit. */
async function timeLimit(session: Session): Promise<void> {
  for (const version of [0, 2] as const) {
    const t = await begin(session, `error-time-limit-${version}`, version)
    // The first record must arrive within the limit, and the scenario then waits for its end.
    await t.init("with a short time limit", { timeoutMs: 3000 })
    if (version === 0) await t.add("partition", [0])
    await t.produce("one", 0)
    await t.read("aborted")
    await t.produce("two", 1)
    if (version === 0) await t.add("partition", [1])
    await t.commitOffset("late", `answers-late-${version}`)
    const { current } = t
    await t.end("commit after the time limit", true)
    await t.end("abort", false, current)
    await t.describe("aborted")
    await t.init("continue", { expected: current })
    await t.init("continue again", { expected: current })
  }
}

/** The records of a transactional id in a partition of `__transaction_state`, as text without ids and times. */
function recordsFor(t: Requests, bytes: Buffer): string[] {
  const found: string[] = []
  for (const { start } of batchesIn(bytes))
    for (const { key, value } of recordsOf(bytes, start)) {
      const reader = new Reader(Buffer.from(key!))
      reader.int16()
      if (transactionLogKey.read(reader, 0).transactionalId !== t.transactionalId) continue
      const body = new Reader(Buffer.from(value!))
      const format = body.int16()
      const fields = transactionLogValue.read(body, format)
      const partitions = fields.transactionPartitions?.map(({ topic }) => topic).sort() ?? null
      const fixed = {
        producerId: t.idName(fields.producerId),
        previousProducerId: t.idName(fields.previousProducerId),
        nextProducerId: t.idName(fields.nextProducerId),
        transactionStartTimestampMs: fields.transactionStartTimestampMs > 0,
        transactionLastUpdateTimestampMs: fields.transactionLastUpdateTimestampMs > 0,
        transactionPartitions: partitions,
      }
      // The session sorts lists.
      const position = String(found.length).padStart(2, "0")
      found.push(`${position} ${JSON.stringify({ bytes: value!.length, format, ...fields, ...fixed })}`)
    }
  return found
}

async function log(session: Session): Promise<void> {
  for (const version of [0, 2] as const) {
    const t = await begin(session, `error-log-${version}`, version)
    const first = await t.init("first")
    await t.init("second", { expected: first })
    if (version === 0) await t.add("partition", [0])
    await t.produce("one", 0)
    await t.commitOffset("offset", "answers-log")
    await t.end("commit", true)
    await t.init("third")
    if (version === 0) await t.add("partition", [0])
    await t.produce("two", 0)
    await t.init("replaces")
    await t.end("abort", false)
    await t.init("last")
    const fetched = { fetchOffset: 0, partitionMaxBytes: 1 << 24 }
    for (let partition = 0; partition < 4; partition++)
      await session.ask(
        `records of ${t.transactionalId} in partition ${partition}`,
        fetch,
        12,
        {
          maxWaitMs: 0,
          minBytes: 1,
          maxBytes: 1 << 24,
          isolationLevel: 0,
          topics: [{ topic: "__transaction_state", topicId: zeroUuid, partitions: [{ partition, ...fetched }] }],
          forgottenTopicsData: [],
        },
        { select: ({ responses }) => recordsFor(t, responses[0]!.partitions[0]!.records as Buffer) },
      )
  }
}

export const transactionErrorScenarios: readonly Scenario[] = Object.entries({
  versions,
  unusual,
  sequences,
  markers,
  lists,
  deletedOffsets,
  timeLimit,
  log,
}).map(([name, run]) => ({ name: `transaction errors, ${name}`, run }))
