/** Defines the calls for transactions. */
import type { Call, Nothing, Preview, Previewed } from "./calls.js"
import type { Place } from "./groups.js"
import type { WithGaps } from "./topics.js"

export interface ListedTransaction {
  readonly id: string
  /** As Kafka names it, such as `Ongoing` or `CompleteCommit`. */
  readonly state: string
  readonly producerId: number
  readonly coordinator: number
  /** Null: no transaction is open. */
  readonly openMs: number | null
}

export interface Transaction extends ListedTransaction {
  readonly producerEpoch: number
  readonly timeoutMs: number
  readonly startedMs: number | null
  /** The groups whose offsets it can have. Null: it has no offsets. Empty: their group is not known. */
  readonly groups: readonly string[] | null
  /** `startOffset`: its first record there. Null: there is none, or the user may not read the topic. */
  readonly partitions: readonly (Place & { readonly startOffset: number | null })[]
}

export interface TransactionInPartition extends Place {
  readonly startOffset: number
}

export interface HangingTransaction extends TransactionInPartition {
  readonly producerId: number
  readonly lastWriteMs: number | null
}

export interface HangingSearch {
  readonly hanging: readonly HangingTransaction[]
  readonly searchedPartitions: number
  /** They have no leader, or the user may not read them. */
  readonly skippedPartitions: number
  readonly mayAbort: boolean
}

export type TransactionCalls = Previewed<
  "transactions.abort",
  { readonly id: string },
  Preview<{ readonly producerId: number; readonly startedMs: number | null }>
> & {
  "transactions.list": Call<Nothing, WithGaps<ListedTransaction>>
  "transactions.describe": Call<{ readonly id: string }, Transaction>
  "transactions.findHanging": Call<Nothing, HangingSearch>
  "transactions.abortHanging": Call<TransactionInPartition, null>
}
