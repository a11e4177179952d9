/**
 * Estimates the disk operations per second of one machine, for `sizing.ts`.
 *
 * Small batches are written twice: to the journal of their broker, and to their segments at a checkpoint. Large batches
 * are written once.
 */
import { writePathLimits } from "../../../broker/storage/directory/write-path.js"
import { journalLimits } from "../../../broker/storage/journal/contract.js"

export const diskModel = {
  /** A cloud volume counts a larger write as several operations. */
  operationBytes: 256 * 1024,
  largeBatchBytes: writePathLimits.directBytesMin,
  /** The writes of a journal follow each other. This assumes that one takes 1 ms. */
  roundsPerSecondMax: 1000,
  checkpointBytes: journalLimits.checkpointBytesMax,
  checkpointSecondsMax: journalLimits.checkpointIntervalMs / 1000,
  operationsPerActiveReplica: 2,
} as const

export interface MachineLoad {
  /** Bytes per second that the replicas of the machine receive. */
  readonly rate: number
  readonly batchBytes: number
  readonly replicas: number
  readonly brokers: number
}

export type DiskOperations = Readonly<Record<"bytes" | "rounds" | "checkpoints" | "total", number>>

export const usesJournal = (batchBytes: number): boolean => batchBytes < diskModel.largeBatchBytes

export function diskOperationsOf({ rate, batchBytes, replicas, brokers }: MachineLoad): DiskOperations {
  const once = rate / diskModel.operationBytes
  if (!usesJournal(batchBytes)) return { bytes: once, rounds: 0, checkpoints: 0, total: once }
  const batches = rate / batchBytes
  const rounds = Math.min(batches, brokers * diskModel.roundsPerSecondMax)
  const checkpointsPerSecond = Math.max(rate / brokers / diskModel.checkpointBytes, 1 / diskModel.checkpointSecondsMax)
  const checkpoints = diskModel.operationsPerActiveReplica * Math.min(batches, replicas * checkpointsPerSecond)
  return { bytes: 2 * once, rounds, checkpoints, total: 2 * once + rounds + checkpoints }
}
