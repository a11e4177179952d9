/**
 * The state STOPPING: aborts open transactions, writes the record that resets the producers, and reports the last
 * mirrored position when both are committed.
 *
 * The controller has raised the leader epoch together with the state, which ends the fetching. Everything here follows
 * from the log, so any leader can repeat it, and the source is not needed. Source: KIP-1279.
 */
import {
  type BatchInput,
  buildBatch,
  controlRecordKey,
  controlRecordTypes,
} from "../../../core/protocol/record-batch.js"
import type { AppendResult } from "../../storage/log/log.js"
import { markerBatch } from "../partition-transactions.js"
import { allowGaps, committed } from "./copying.js"
import { Setback } from "./setback.js"
import type { Change, Step } from "./step.js"

export async function stop(step: Step): Promise<Change> {
  const { home, partition, mirror } = step
  const { log } = partition
  const nowMs = home.env.clock.wallMs()
  const check = (result: AppendResult): void => {
    if (!result.ok) throw new Setback("passing", `${result.message}.`)
  }
  const append = (batch: Buffer): void =>
    check(partition.appendAsLeader(batch, { origin: "coordinator", requiredAcks: -1, nowMs }))
  if (mirror.gapEndOffset > log.logEndOffset) {
    // Continue after the gap. A program that stores its own offsets would skip new records with the source's offsets.
    await allowGaps(step)
    const place = { baseOffset: mirror.gapEndOffset, leaderEpoch: partition.leaderEpoch }
    check(partition.appendMirrored(resetBatch(nowMs, place), { nowMs }))
  }
  const isReset = log.latestEpoch >= mirror.stopEpoch && log.producers.size === 0
  for (const producer of [...log.producers.entries()])
    if (producer.currentTxnFirstOffset >= 0)
      append(markerBatch({ ...producer, isCommit: false, transactionVersion: 0 }, nowMs))
  if (!isReset) append(resetBatch(nowMs))
  await committed(step, log.logEndOffset)
  const lastMirroredOffset = log.epochs.entries.find(({ epoch }) => epoch >= mirror.stopEpoch)!.startOffset
  return { state: "STOPPED", lastMirroredOffset, lastMirroredEpoch: log.epochs.epochAt(lastMirroredOffset - 1) }
}

/** It has no producer id, so Apache Kafka 4.3 does not read it as a marker. The value is a version. */
const resetBatch = (nowMs: number, place?: Pick<BatchInput, "baseOffset" | "leaderEpoch">): Buffer =>
  buildBatch({
    ...place,
    records: [{ key: controlRecordKey(controlRecordTypes.producerReset), value: Buffer.alloc(3) }],
    timestamp: nowMs,
    isControl: true,
  })
