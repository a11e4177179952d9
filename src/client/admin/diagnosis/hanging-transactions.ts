/** Finds open transactions that no coordinator will end. Readers of committed records wait for them. */
import { unusedName } from "../../../core/security/acl.js"
import type { Admin } from "../admin.js"
import { nameOf, type TopicPartition } from "../../cluster/routing.js"
import type { HangingTransaction } from "../transactions.js"

export interface OpenTransaction extends HangingTransaction {
  readonly startOffset: bigint
  readonly lastTimestamp: number
}

export interface SearchOptions {
  /** Asks this replica, not the leaders. */
  readonly broker?: number | undefined
  /** Called for each partition whose topic the user may not read. It is not searched. */
  onUnreadable(topic: string): void
}

/** If not, running transactions appear to hang. */
export async function seesAllTransactionalIds(admin: Admin): Promise<boolean> {
  const [probe] = await admin.describeTransactions([unusedName])
  return probe?.error?.code !== "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"
}

export async function findHangingTransactions(
  admin: Admin,
  partitions: readonly TopicPartition[],
  { broker, onUnreadable }: SearchOptions,
): Promise<OpenTransaction[]> {
  const openIn = async (places: readonly TopicPartition[]): Promise<OpenTransaction[]> => {
    const described = await admin.describeProducers(places, broker === undefined ? {} : { broker })
    return described.flatMap(({ topic, partition, ...result }) => {
      if (result.error?.code === "TOPIC_AUTHORIZATION_FAILED") onUnreadable(topic)
      if (result.error !== undefined) return []
      return result.producers.flatMap(({ transactionStartOffset: startOffset, ...producer }) =>
        startOffset === undefined ? [] : [{ topic, partition, startOffset, ...producer }],
      )
    })
  }
  const open = await openIn(partitions)
  if (open.length === 0) return []
  const isOpen = new Set(open.map(({ producerId }) => producerId))
  const known = (await admin.listTransactions()).filter(({ producerId }) => isOpen.has(producerId))
  const described = await admin.describeTransactions(known.map(({ transactionalId }) => transactionalId))
  // A coordinator lists the partitions that belong to a transaction and have no marker of its end yet.
  const expected = new Set(
    described.flatMap((each) => {
      if (each.error !== undefined) {
        if (each.error.code === "TRANSACTIONAL_ID_NOT_FOUND") return []
        throw each.error
      }
      return each.partitions.map((partition) => `${each.producerId} ${nameOf(partition)}`)
    }),
  )
  const suspects = open.filter((each) => !expected.has(`${each.producerId} ${nameOf(each)}`))
  if (suspects.length === 0) return []
  // Those that have ended in the meantime do not hang.
  const keyOf = (each: OpenTransaction) => `${each.producerId} ${each.startOffset} ${nameOf(each)}`
  const still = new Set((await openIn(suspects)).map(keyOf))
  return suspects.filter((each) => still.has(keyOf(each)))
}
