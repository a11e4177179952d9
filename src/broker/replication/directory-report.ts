/** Describes the log directories and their logs for DescribeLogDirs. */
import { isAbsolute, resolve } from "node:path"
import { DiskError, type Env } from "../../core/env/env.js"
import type { LogDirectory } from "../storage/directory/log-directory.js"
import type { LogManager } from "../storage/log-manager.js"

export interface DescribedDirectory {
  /** Absolute, as in Kafka. */
  readonly path: string
  readonly failed: boolean
  readonly isCordoned?: boolean
  readonly totalBytes: number
  readonly freeBytes: number
  readonly logs: readonly {
    readonly topic: string
    readonly partition: number
    readonly sizeBytes: number
    readonly offsetLag: number
    readonly isFuture: boolean
  }[]
}

const absolute = (path: string): string => (isAbsolute(path) ? path : resolve(path))

export async function describeDirectories(
  env: Env,
  logs: LogManager,
  wanted: (topic: string, partition: number) => boolean,
): Promise<DescribedDirectory[]> {
  const described: DescribedDirectory[] = []
  for (const directory of logs.directories) {
    const failed = { path: absolute(directory.path), failed: true, totalBytes: -1, freeBytes: -1, logs: [] }
    if (directory.failureReason !== undefined) {
      described.push(failed)
      continue
    }
    try {
      described.push(await describeDirectory(env, logs, directory, wanted))
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      // The disk may have failed without a write since then, so that the directory does not count as failed yet.
      env.log.log("error", "a log directory cannot be described", { path: directory.path, error: error.message })
      described.push(failed)
    }
  }
  return described
}

/** Errors: DiskError. */
async function describeDirectory(
  env: Env,
  logs: LogManager,
  directory: LogDirectory,
  wanted: (topic: string, partition: number) => boolean,
): Promise<DescribedDirectory> {
  const { path } = directory
  const { free, total } = await env.disk.freeBytes(path)
  const entries = []
  for (const log of [...directory.logs]) {
    const isFuture = logs.getFuture(log.topic, log.partition) === log
    const current = logs.get(log.topic, log.partition)
    // The metadata log is in this directory too, but it is not the replica of a topic.
    if (!isFuture && current !== log) continue
    if (!wanted(log.topic, log.partition) || log.offlineReason !== undefined) continue
    entries.push({
      topic: log.topic,
      partition: log.partition,
      sizeBytes: await log.sizeBytes(),
      offsetLag: isFuture && current !== undefined ? Math.max(0, current.logEndOffset - log.logEndOffset) : 0,
      isFuture,
    })
  }
  const isCordoned = logs.cordonedDirectories().includes(directory)
  return { path: absolute(path), failed: false, isCordoned, totalBytes: total, freeBytes: free, logs: entries }
}
