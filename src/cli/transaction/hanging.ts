/** Finds open transactions that no coordinator will end. Readers of committed records wait for them. */
import type { Admin, HangingTransaction, TopicPartition } from "../../client/index.js"
import { brokerTimeoutMs } from "../cluster/cluster-state.js"
import { expectNoHiddenTopic, unusedName } from "../cluster/permissions.js"
import { CommandError } from "../errors.js"

export interface OpenTransaction extends HangingTransaction {
  readonly startOffset: bigint
  readonly lastTimestamp: number
}

const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`

/** All partitions of these topics, or of all topics. */
export async function partitionsOf(admin: Admin, topics?: readonly string[]): Promise<TopicPartition[]> {
  const described = await admin.describeTopics(...(topics === undefined ? [] : [topics]))
  return described.flatMap((topic) => {
    if (topic.error !== undefined) throw topic.error
    return topic.partitions.map(({ partition }) => ({ topic: topic.name, partition }))
  })
}

/** Errors: CommandError if ACLs hide topics or transactional ids. */
export async function findAllHanging(admin: Admin): Promise<OpenTransaction[]> {
  const partitions = await partitionsOf(admin)
  await expectNoHiddenTopic(admin, new Set(partitions.map(({ topic }) => topic)), brokerTimeoutMs)
  const hanging = await findHanging(admin, partitions)
  if (hanging.length === 0) return []
  const [probe] = await admin.describeTransactions([unusedName])
  if (probe?.error?.code === "TRANSACTIONAL_ID_AUTHORIZATION_FAILED")
    throw new CommandError("the user lacks Describe on all transactional ids, so running transactions appear to hang")
  return hanging
}

/** `broker`: asks this replica, not the leaders. */
export async function findHanging(
  admin: Admin,
  partitions: readonly TopicPartition[],
  { broker }: { readonly broker?: number } = {},
): Promise<OpenTransaction[]> {
  const openIn = async (places: readonly TopicPartition[]): Promise<OpenTransaction[]> => {
    const described = await admin.describeProducers(places, broker === undefined ? {} : { broker })
    return described.flatMap(({ topic, partition, ...result }) => {
      if (result.error?.code === "TOPIC_AUTHORIZATION_FAILED")
        throw new CommandError(`the user lacks Read on topic ${topic}, so its transactions are unknown`)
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
