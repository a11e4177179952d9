/** Finds hanging transactions for commands, which fail if ACLs would make the result wrong. */
import {
  findHangingTransactions,
  type OpenTransaction,
  seesAllTransactionalIds,
} from "../../../client/admin/diagnosis/hanging-transactions.js"
import type { Admin, TopicPartition } from "../../../client/index.js"
import { brokerTimeoutMs } from "../../../client/admin/placement/read-state.js"
import { expectNoHiddenTopic } from "../../../client/admin/placement/permissions.js"
import { CommandError } from "../../command/errors.js"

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
  if (!(await seesAllTransactionalIds(admin)))
    throw new CommandError("the user lacks Describe on all transactional ids, so running transactions appear to hang")
  return hanging
}

/** `broker`: asks this replica, not the leaders. */
export const findHanging = (
  admin: Admin,
  partitions: readonly TopicPartition[],
  { broker }: { readonly broker?: number } = {},
): Promise<OpenTransaction[]> =>
  findHangingTransactions(admin, partitions, {
    broker,
    onUnreadable(topic) {
      throw new CommandError(`the user lacks Read on topic ${topic}, so its transactions are unknown`)
    },
  })
