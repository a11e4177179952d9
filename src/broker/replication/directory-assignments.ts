/**
 * Reports to the controller in which log directory each replica is (KIP-858).
 *
 * A report is repeated until the controller accepts it. If a broker has several directories, the broker chooses the
 * directory of a new replica and reports its choice. A replica with a damaged log is reported as lost if other replicas
 * are in sync, and only then starts again with an empty log.
 */
import type { BrokerId } from "../../core/base/ids.js"
import type { Env, Timer } from "../../core/env/env.js"
import { type DirectoryAssignment, lostDirectory, type PartitionImage } from "../metadata/image.js"
import type { LogManager } from "../storage/log-manager.js"
import type { Partition } from "./partition.js"
import type { ReplicaLogs } from "./replica-logs.js"

/** Pause before a report is sent again. */
export const assignmentRetryMs = 1000

export interface DirectoryAssignmentsOptions {
  readonly env: Env
  readonly nodeId: BrokerId
  readonly logs: LogManager
  /** Resolves with false if the controller did not accept the assignments. */
  readonly assign: (assignments: readonly DirectoryAssignment[]) => undefined | Promise<boolean>
  /** The partition in the newest metadata image. */
  readonly stateOf: (partition: Partition) => PartitionImage | undefined
  readonly hosted: () => readonly Partition[]
}

export class DirectoryAssignments {
  #retry: Timer | undefined
  #stopped = false

  constructor(
    private readonly options: DirectoryAssignmentsOptions,
    private readonly replicaLogs: ReplicaLogs,
  ) {}

  report(partitions: readonly Partition[]): void {
    const assignments = partitions.flatMap((partition) => this.#assignment(partition))
    if (assignments.length === 0) return
    void this.options.assign(assignments)?.then((isTaken) => {
      if (!isTaken) this.#reportLater()
    })
  }

  #reportLater(): void {
    if (this.#stopped || this.#retry !== undefined) return
    this.#retry = this.options.env.timers.after(assignmentRetryMs, () => {
      this.#retry = undefined
      this.report(this.options.hosted())
    })
  }

  #assignment(hosted: Partition): DirectoryAssignment[] {
    const { nodeId, logs, stateOf } = this.options
    const { topicId, partition, log } = hosted
    const state = stateOf(hosted)
    if (state === undefined) return []
    const isDamaged = this.replicaLogs.isDamaged(log)
    const isLost = isDamaged && this.replicaLogs.isKeptByOthers(state)
    if (isDamaged && !isLost) return []
    // A replica in a failed directory is reported too. Otherwise the controller would still rely on it if the metadata
    // names another directory.
    const directoryId = isLost ? lostDirectory : logs.directoryOf(log).directoryId
    const named = state.directories[state.replicas.indexOf(nodeId)]
    if (named === directoryId) return []
    const movedFrom = hosted.formerDirectories?.find((each) => each === named)
    return [{ topicId, partition, directoryId, ...(movedFrom !== undefined && { movedFrom }) }]
  }

  stop(): void {
    this.#stopped = true
    this.#retry?.cancel()
  }
}
