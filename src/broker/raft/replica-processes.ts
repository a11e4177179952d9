/**
 * Detects replaced and copied disks of other nodes, from the processes that fetch with the same disk one after the
 * other.
 *
 * A later process must have at least the records that earlier ones acknowledged. If it has fewer, its disk was replaced
 * by an older copy. If two processes alternate, each has a copy of the disk.
 */
import { type Offset, type Uuid, zeroUuid } from "../../core/base/ids.js"
import { olderDisk, secondProcess } from "./troubles.js"
import type { ReplicaKey } from "./voter-set.js"

interface Disk {
  processId: Uuid
  formerId: Uuid
  endOffset: Offset
  /** How often a process returned after another one. Once may be a late request of a process that has ended. */
  returns: number
}

/** Remembered disks. The limit protects against invented ids. */
const disksMax = 10_000

export class ReplicaProcesses {
  readonly #disks = new Map<Uuid, Disk>()

  /** A replica has all records below `endOffset`. Returns a message if this shows a problem. */
  fetched(replica: ReplicaKey, processId: Uuid, endOffset: Offset): string | undefined {
    const { directoryId } = replica
    // Apache Kafka does not send the process id.
    if (processId === zeroUuid || directoryId === zeroUuid) return undefined
    const disk = this.#disks.get(directoryId)
    if (disk === undefined) {
      if (this.#disks.size < disksMax)
        this.#disks.set(directoryId, { processId, formerId: zeroUuid, endOffset, returns: 0 })
      return undefined
    }
    if (processId === disk.processId) {
      disk.endOffset = Math.max(disk.endOffset, endOffset)
      return undefined
    }
    const hasReturned = processId === disk.formerId
    disk.formerId = disk.processId
    disk.processId = processId
    if (hasReturned) return ++disk.returns > 1 ? secondProcess(replica) : undefined
    const before = disk.endOffset
    disk.endOffset = endOffset
    disk.returns = 0
    return endOffset < before ? olderDisk(replica, before, endOffset) : undefined
  }
}
