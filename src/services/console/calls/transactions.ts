/** Answers the calls for transactions. */
import * as v from "valibot"
import {
  findHangingTransactions,
  seesAllTransactionalIds,
} from "../../../client/admin/diagnosis/hanging-transactions.js"
import { allows, metadataOf, quickAdmin, readable, withoutResult } from "../../../client/admin/diagnosis/inquirer.js"
import { hasOffsets, offsetsTest } from "../../../client/admin/diagnosis/pending-offsets.js"
import { nameOf } from "../../../client/cluster/routing.js"
import type { TransactionDescription } from "../../../client/admin/transactions.js"
import type { Handlers, UserClients } from "../handler.js"
import type { Place } from "../shared/groups.js"
import type { WithGaps } from "../shared/topics.js"
import type { HangingSearch, ListedTransaction, Transaction, TransactionCalls } from "../shared/transactions.js"
import { accepted, hasCode, nameSchema, offsetSchema, partitionSchema, refused } from "./requests.js"
import { clusterAllows } from "./brokers.js"
import { previewed } from "./previewed.js"
import { groupListing, hasNone, transactionListing } from "./listings.js"

/** Each costs up to two requests. */
const askedGroupsMax = 100

const isOpen = ({ state }: { readonly state: string }): boolean => state === "Ongoing" || state.startsWith("Prepare")

const openMsOf = ({ env }: UserClients, found: TransactionDescription): number | null =>
  isOpen(found) && found.startedMs !== undefined ? Math.max(0, env.clock.wallMs() - found.startedMs) : null

async function list(clients: UserClients): Promise<WithGaps<ListedTransaction>> {
  const { rows: listed, gaps } = await transactionListing(clients)
  const open = await quickAdmin(clients).describeTransactions(listed.filter(isOpen).map(({ id }) => id))
  const described = new Map(open.flatMap((each) => (each.error === undefined ? [[each.transactionalId, each]] : [])))
  const rows = listed.map((each) => {
    const found = described.get(each.id)
    return { ...each, state: found?.state ?? each.state, openMs: found === undefined ? null : openMsOf(clients, found) }
  })
  return { rows, gaps }
}

async function find(clients: UserClients, id: string): Promise<TransactionDescription> {
  const absent = refused(404, `there is no transactional id ${id}`)
  if (await hasNone(clients, transactionListing)) throw absent
  const results = await quickAdmin(clients).describeTransactions([id])
  if (hasCode(results[0]!.error, "TRANSACTIONAL_ID_NOT_FOUND")) throw absent
  return accepted(results)[0]!
}

/** The groups that have a pending offset, and their coordinator in a partition of the transaction. */
async function groupsOf(clients: UserClients, found: TransactionDescription): Promise<string[]> {
  const admin = quickAdmin(clients)
  const mayHave = await offsetsTest(clients)
  const ids = (await groupListing(clients)).rows
    .flatMap(({ groupId, type }) => (type !== "share" && mayHave?.(found, groupId) ? groupId : []))
    .slice(0, askedGroupsMax)
  const withPending = (await admin.describeGroupDetails(ids)).map(async (group) => {
    // Partitions without a commit must be named.
    const assigned = group.error === undefined ? group.members.flatMap(({ assignment }) => assignment) : []
    for (const places of assigned.length > 0 ? [undefined, assigned] : [undefined])
      if ((await admin.listPendingOffsets(group.groupId, places)).length > 0) return group.groupId
    return []
  })
  return (await Promise.all(withPending)).flat()
}

async function describe(clients: UserClients, id: string): Promise<Transaction> {
  const found = await find(clients, id)
  const { state, producerId, producerEpoch, coordinator, timeoutMs, startedMs = null } = found
  const described = await quickAdmin(clients).describeProducers(await readable(clients, found.partitions))
  const producers = new Map(described.map((each) => [nameOf(each), each.error === undefined ? each.producers : []]))
  const partitions = found.partitions.map((each) => {
    const own = producers.get(nameOf(each))?.find((one) => one.producerId === producerId)
    const offset = own?.transactionStartOffset
    return { topic: each.topic, partition: each.partition, startOffset: offset === undefined ? null : Number(offset) }
  })
  const openMs = openMsOf(clients, found)
  return {
    id,
    state,
    producerId: Number(producerId),
    producerEpoch,
    coordinator,
    timeoutMs,
    startedMs,
    openMs,
    groups: isOpen(found) && hasOffsets(found) ? ((await groupsOf(clients, found).catch(withoutResult)) ?? []) : null,
    partitions,
  }
}

/** Errors: Problem 403 if running transactions would appear to hang. */
async function hangingIn(clients: UserClients, places: readonly Place[], onUnreadable: (topic: string) => void) {
  const admin = quickAdmin(clients)
  const hanging = await findHangingTransactions(admin, places, { onUnreadable })
  if (hanging.length === 0 || (await seesAllTransactionalIds(admin))) return hanging
  throw refused(
    403,
    "you lack Describe on all transactional ids, so running transactions would appear to hang",
    "ask for this ACL: ottla acl allow USER --operation describe --transactional-id '*'",
  )
}

async function findHanging(clients: UserClients): Promise<HangingSearch> {
  const { topics } = await metadataOf(clients, null, true)
  const all = topics.flatMap(({ name, partitions, topicAuthorizedOperations }) => {
    const mayRead = allows(topicAuthorizedOperations, "read")
    return partitions.map((each) => ({
      topic: name ?? "",
      partition: each.partitionIndex,
      leaderId: each.leaderId,
      mayRead,
    }))
  })
  const led = all.filter(({ leaderId, mayRead }) => leaderId >= 0 && mayRead)
  let unreadable = 0
  const [hanging, mayAlter, mayAct] = await Promise.all([
    hangingIn(clients, led, () => unreadable++),
    clusterAllows(clients, "alter"),
    clusterAllows(clients, "clusterAction"),
  ])
  return {
    hanging: hanging.map(({ topic, partition, producerId, startOffset, lastTimestamp }) => ({
      topic,
      partition,
      producerId: Number(producerId),
      startOffset: Number(startOffset),
      lastWriteMs: lastTimestamp < 0 ? null : lastTimestamp,
    })),
    searchedPartitions: led.length - unreadable,
    skippedPartitions: all.length - led.length + unreadable,
    mayAbort: mayAlter || mayAct,
  }
}

const byId = v.strictObject({ id: nameSchema })

export const transactionHandlers: Handlers<TransactionCalls> = {
  "transactions.list": { kind: "read", input: v.strictObject({}), run: list },
  "transactions.describe": { kind: "read", input: byId, run: (clients, { id }) => describe(clients, id) },
  ...previewed("transactions.abort", {
    input: byId,
    async preview(clients, { id }) {
      const { state, producerId, startedMs = null } = await find(clients, id)
      // The request would also stop a producer without an open transaction.
      const obstacle = state === "Ongoing" ? undefined : `${id} has no open transaction.`
      return { state: { producerId: Number(producerId), startedMs: obstacle ? null : startedMs }, obstacle }
    },
    async apply({ admin }, { id }) {
      accepted(await admin.fenceProducers([id]))
      return null
    },
  }),
  "transactions.findHanging": { kind: "read", input: v.strictObject({}), run: findHanging },
  "transactions.abortHanging": {
    kind: "change",
    input: v.strictObject({ topic: nameSchema, partition: partitionSchema, startOffset: offsetSchema }),
    async run(clients, { topic, partition, startOffset }) {
      // Its coordinator could commit a running transaction without the records of this partition.
      const hanging = await hangingIn(clients, [{ topic, partition }], () => {
        throw refused(403, `you lack Read on the topic ${topic}, so its transactions are unknown`)
      })
      const found = hanging.filter((each) => each.startOffset === BigInt(startOffset))
      if (found.length === 0)
        throw refused(409, `no transaction hangs at offset ${startOffset} of ${topic}-${partition}`)
      accepted(await clients.admin.abortHangingTransactions(found))
      return null
    },
  },
}
