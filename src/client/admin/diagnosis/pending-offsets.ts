/** Finds the offsets of a group that an open transaction may still change, and the transactions that can have them. */
import { coordinatorPartition } from "../../../core/base/coordinator-key.js"
import type { TransactionDescription } from "../transactions.js"
import { describableTopics, type Inquirer, quickAdmin } from "./inquirer.js"

const offsetsTopic = "__consumer_offsets"

export const hasOffsets = ({ partitions }: TransactionDescription): boolean =>
  partitions.some(({ topic }) => topic === offsetsTopic)

/**
 * Kafka's protocol names only the partitions of the offsets topic that a transaction has written. Groups share them.
 * Undefined: the user may not describe that topic. Errors: ClientError.
 */
export async function offsetsTest(clients: Inquirer) {
  const count = (await describableTopics(clients, [offsetsTopic]))[0]?.partitions.length
  if (!count) return undefined
  return ({ partitions }: TransactionDescription, groupId: string): boolean => {
    const own = coordinatorPartition(groupId, count)
    return partitions.some(({ topic, partition }) => topic === offsetsTopic && partition === own)
  }
}

/** The open transactions that can have offsets of the group. Undefined: unknown. Errors: ClientError. */
export async function transactionsWithOffsets(clients: Inquirer, groupId: string): Promise<string[] | undefined> {
  const mayHave = await offsetsTest(clients)
  if (mayHave === undefined) return undefined
  const admin = quickAdmin(clients)
  const open = await admin.listTransactions({ states: ["Ongoing", "PrepareCommit", "PrepareAbort"] })
  const described = await admin.describeTransactions(open.map(({ transactionalId }) => transactionalId))
  return described.flatMap((each) => (each.error === undefined && mayHave(each, groupId) ? each.transactionalId : []))
}
