/**
 * Estimates the disk operations per second of one machine, for `sizing.ts`.
 *
 * Small batches are written twice: to the journal of their broker, and to their segments at a checkpoint. Large batches
 * are written once, and their segments are synced.
 */
import { writePathLimits } from "../../../broker/storage/directory/write-path.js"
import { journalLimits } from "../../../broker/storage/journal/contract.js"

export const diskModel = {
  /** A cloud volume counts a larger write as several operations. */
  operationBytes: 256 * 1024,
  /** The limit of a busy disk, because only a busy disk decides the size of a cluster. */
  largeBatchBytes: writePathLimits.busyDirectBytesMin,
  /** The sync of a segment also writes the journal of the file system, and flushes. */
  operationsPerSync: 3,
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

export type DiskOperations = Readonly<Record<"bytes" | "syncs" | "rounds" | "checkpoints" | "total", number>>

export const usesJournal = (batchBytes: number): boolean => batchBytes < diskModel.largeBatchBytes

export function diskOperationsOf({ rate, batchBytes, replicas, brokers }: MachineLoad): DiskOperations {
  const once = rate / diskModel.operationBytes
  const batches = rate / batchBytes
  if (!usesJournal(batchBytes)) {
    const syncs = batches * diskModel.operationsPerSync
    return { bytes: once, syncs, rounds: 0, checkpoints: 0, total: once + syncs }
  }
  const rounds = Math.min(batches, brokers * diskModel.roundsPerSecondMax)
  const checkpointsPerSecond = Math.max(rate / brokers / diskModel.checkpointBytes, 1 / diskModel.checkpointSecondsMax)
  const checkpoints = diskModel.operationsPerActiveReplica * Math.min(batches, replicas * checkpointsPerSecond)
  return { bytes: 2 * once, syncs: 0, rounds, checkpoints, total: 2 * once + rounds + checkpoints }
}
