/** Declares what the letters and the counts of a queue use of a loaded share partition. */
import type { Offset } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import type { ErrorCode } from "../../core/protocol/errors.js"
import type { Partition } from "../replication/partition.js"
import type { Chunk } from "./chunk.js"
import type { DeliveryWindow } from "./delivery-window.js"
import type { StateWriter } from "./state-writer.js"

export interface LoadedPartition {
  readonly env: Env
  readonly groupId: string
  readonly partition: Partition
  readonly window: DeliveryWindow
  readonly writer: StateWriter
  /** The end of the records that the group may read. */
  endOffset(): Offset
  /** NONE: there is nothing to read now. */
  read(offset: Offset, bytes: number): Promise<Chunk | ErrorCode>
  /** To be called after a change of the window. */
  changed(): void
}
