/** The interface between the sender of batches and the transactions to which they belong. */
import type { CompressionType } from "../../core/protocol/batch-header.js"
import type { produce } from "../../core/protocol/messages/produce.js"
import type { ClientError } from "../errors.js"
import type { ProducerIdentity } from "./partition-queue.js"

/** What a transaction controls in its producer. */
export interface ProducerControl {
  /** Batches may be sent that had to wait. */
  goOn(): void
  /**
   * From now on, nothing is sent. Records fail with this error, those in flight only if they would have to be sent
   * again.
   * Undefined: records are sent again.
   */
  abandon(errorOf: (() => ClientError) | undefined): void
  /** Applies to batches that are sent from now on. */
  compressWith(compression: CompressionType): void
}

export interface SenderTransactions {
  /** Called once, by the producer. */
  connect(control: ProducerControl): void
  readonly transactionalId: string
  /** Of the open transaction. Undefined: there is none, or it can only be aborted. */
  readonly identity: ProducerIdentity | undefined
  /** Produce, up to the version that suits the transaction version of the cluster. */
  readonly produceApi: typeof produce
  /**
   * Whether batches of the partition may be sent. If not, the partition is being added to the transaction, and
   * `goOn` is called afterwards.
   */
  mayContain(topic: string, partition: number): boolean
  /** A batch is not stored, so the transaction must be aborted. `wasNumbered`: its sequence number is missing now. */
  failed(error: ClientError, wasNumbered: boolean): void
}
