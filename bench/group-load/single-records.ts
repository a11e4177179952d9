/**
 * Sends single records over many connections at planned times, and measures when groups have read them.
 *
 * The loop is open: a record is sent when it is due, also if earlier ones are not acknowledged. Its latency counts from
 * the planned time, which is in its value. So it includes up to 1 ms in which the timer of this process is late.
 */
import { zeroUuid } from "../../src/core/base/ids.js"
import { produce } from "../../src/core/protocol/messages/produce.js"
import { sealBatch } from "../../src/core/protocol/record-batch.js"
import { encodeRequest } from "../../src/core/protocol/request-header.js"
import { BrokerError, versions } from "../../verify/harness/wire-client.js"
import { makeBatch } from "../../verify/harness/make-batch.js"
import { quantile } from "../../verify/harness/statistics.js"
import { host } from "../systems.js"
import { pause } from "./coordinator.js"
import { PipelinedConnection } from "./pipelined-connection.js"
import { ReadingGroup } from "./reading-group.js"
import type { BareRecordsTask, GroupEvent, SingleRecordsTask } from "./tasks.js"

const acksAll = -1
const produceTimeoutMs = 120_000
/** The planned time is a double at the end of the value. Only the number of headers, one byte, follows it. */
const plannedTimeFromEnd = 9
/** In a response: correlation id, tags, number of topics, length of the name, number of partitions, partition. */
const errorCodeAfterBytes = 4 + 1 + 1 + 1 + 1 + 4

export async function singleRecords(task: SingleRecordsTask, report: (event: GroupEvent) => void): Promise<void> {
  const groups = await ReadingGroup.joinAll(task)
  const producers: Producer[] = []
  while (producers.length < task.producers) producers.push(await openProducer(task, producers.length % task.partitions))
  await measure(task, producers, groups, report)
  await Promise.all(groups.map((group) => group.leave()))
}

/** As in `limits.c`: the size of a Produce request with one record of 100 bytes. */
export const bareRequestBytes = 232

export async function bareRecords(task: BareRecordsTask, report: (event: GroupEvent) => void): Promise<void> {
  const open = (onAnswer: (frame: Buffer) => void) =>
    PipelinedConnection.open(host, task.port, { onAnswer, onDrained: () => {}, onGone: () => process.exit(1) })
  const readers: Reader[] = []
  while (readers.length < task.groups) {
    let onFrame = (_: Buffer): void => {}
    await open((frame) => onFrame(frame))
    const read: Reader["read"] = (records, visit) =>
      new Promise((resolve) => {
        onFrame = (frame) => {
          for (let at = 0; at < frame.length; at += bareRequestBytes, records--) visit(frame, at, at + bareRequestBytes)
          if (records === 0) resolve()
        }
      })
    readers.push({ read })
  }
  const producers: Producer[] = []
  while (producers.length < task.producers) {
    const connection = await open(() => {})
    producers.push((plannedMs) => {
      const bytes = Buffer.allocUnsafe(bareRequestBytes)
      bytes.writeDoubleLE(plannedMs, bareRequestBytes - plannedTimeFromEnd)
      connection.send(bytes)
    })
  }
  await measure(task, producers, readers, report)
}

type Reader = Pick<ReadingGroup, "read">

async function measure(
  task: SingleRecordsTask | BareRecordsTask,
  producers: readonly Producer[],
  groups: readonly Reader[],
  report: (event: GroupEvent) => void,
): Promise<void> {
  const leadInRecords = task.leadInSeconds * task.recordsPerSecond
  const steadyRecords = task.steadySeconds * task.recordsPerSecond
  const records = leadInRecords + steadyRecords
  const startMs = performance.now()
  const plannedMs = (record: number): number => startMs + (record * 1000) / task.recordsPerSecond
  const steadyMs = plannedMs(leadInRecords)

  const latenciesMs = new Float64Array(steadyRecords * groups.length)
  let measured = 0
  const noteLatency = (bytes: Buffer, _at: number, end: number): void => {
    const planned = bytes.readDoubleLE(end - plannedTimeFromEnd)
    if (planned >= steadyMs) latenciesMs[measured++] = performance.now() - planned
  }
  const reading = Promise.all(groups.map((group) => group.read(records, noteLatency)))

  let next = 0
  const sendUpTo = async (end: number): Promise<void> => {
    for (; next < end; await pause(1))
      for (const nowMs = performance.now(); next < end && plannedMs(next) <= nowMs; next++)
        producers[next % producers.length]!(plannedMs(next))
  }
  await sendUpTo(leadInRecords)
  report({ event: "steady" })
  const cpuBefore = process.cpuUsage()
  await sendUpTo(records)
  await reading
  const seconds = (performance.now() - steadyMs) / 1000
  const { user, system } = process.cpuUsage(cpuBefore)
  report({ event: "done", count: steadyRecords, seconds })
  if (measured !== latenciesMs.length) throw new Error(`${measured} of ${latenciesMs.length} latencies were measured`)
  const [p50Ms, p99Ms] = [quantile(latenciesMs, 0.5)!, quantile(latenciesMs, 0.99)!]
  report({ event: "latencies", p50Ms, p99Ms, cores: (user + system) / 1e6 / seconds })
}

/** Sends one record with this planned time. */
type Producer = (plannedMs: number) => void

/** The request is encoded once. An error of the broker or of the connection ends the process. */
async function openProducer({ port, topic, recordBytes }: SingleRecordsTask, partition: number): Promise<Producer> {
  const batch = makeBatch(1, recordBytes)
  const topicData = [{ name: topic, topicId: zeroUuid, partitionData: [{ index: partition, records: batch }] }]
  const request = { acks: acksAll, timeoutMs: produceTimeoutMs, topicData }
  const template = Buffer.concat(encodeRequest(produce, versions.produce, 0, "bench", request) as Buffer[])
  const batchAt = template.indexOf(batch)
  const batchEnd = batchAt + batch.length
  const connection = await PipelinedConnection.open(host, port, {
    onAnswer: (frame) => {
      const errorCode = frame.readInt16BE(errorCodeAfterBytes + topic.length)
      if (errorCode !== 0) throw new BrokerError(`produce to ${topic}-${partition}`, errorCode)
    },
    onDrained: () => {},
    onGone: (error) => {
      throw error
    },
  })
  return (plannedMs) => {
    const bytes = Buffer.from(template)
    bytes.writeDoubleLE(plannedMs, batchEnd - plannedTimeFromEnd)
    sealBatch(bytes, batchAt, batchEnd)
    connection.send(bytes)
  }
}
