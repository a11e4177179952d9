/** Gives a handler that stores its positions, such as `once`, access to the partitions of its consumer's run. */
import type { Admin } from "../../admin/admin.js"
import type { Cluster } from "../../cluster/cluster.js"
import type { TopicPartition } from "../record-reader.js"
import type { Assigned, Processed } from "./processed.js"
import type { RunOfCalls } from "../../handlers/call.js"

/** What all calls of a run of a consumer share. The run of a queue has no partitions. */
export interface RunWithPartitions extends RunOfCalls {
  readonly partitions: RunPartitions
}

export interface RunWatcher {
  /** Called before the run ends at its `until`. It may move positions back, and must not reject. */
  look(): Promise<void>
  end(): void
}

export interface PartitionsHost {
  readonly cluster: Cluster
  readonly processed: Processed
  admin(): Admin
  memberId(): string
  seek(topic: string, partition: number, to: bigint): void
}

export class RunPartitions {
  watcher: RunWatcher | undefined
  readonly cluster: Cluster
  readonly admin: () => Admin

  constructor(
    private readonly host: PartitionsHost,
    private readonly group: string,
  ) {
    this.cluster = host.cluster
    this.admin = host.admin
  }

  all(): Assigned[] {
    return this.host.processed.all
  }

  of({ topic, partition }: TopicPartition): Assigned | undefined {
    return this.host.processed.of(topic, partition)
  }

  /** The offset of the first unfinished record. -1: not known yet. */
  offsetOf({ position }: Assigned): number {
    return this.host.processed.processedOffset(position)
  }

  moveBack(assigned: Assigned, offset: number): void {
    const { topic, partition } = assigned
    assigned.hasMovedBack = true
    this.host.seek(topic, partition, BigInt(offset))
  }

  /** A handler that outlives the run gets no new watcher. */
  end(): void {
    this.watcher?.end()
    this.watcher ??= { async look() {}, end() {} }
  }

  /** Asks the coordinator whether the partition is this member's. Errors: ClientError. */
  async isConfirmed({ topic, partition }: TopicPartition): Promise<boolean> {
    const found = (await this.admin().describeGroups([this.group]))[0]!
    if (found.error !== undefined) throw found.error
    const own = found.members.find(({ memberId }) => memberId === this.host.memberId())
    return own?.assignment.some((each) => each.topic === topic && each.partition === partition) === true
  }
}
