/**
 * `ottla cluster recover`: for each partition without a leader, makes the replica with the most records the leader.
 *
 * The log with the later last epoch has more records; with equal epochs, the longer log (KIP-966). If the object store
 * has more, that replica takes its log first. Three kinds of partitions are recovered only with `--accept-missing`:
 * - The store does not respond, or lacks an object.
 * - A replica does not respond. It may have more records.
 * - All logs are empty, and no replica was ever in sync. The disks may have been replaced, and a backup can no longer
 *   be restored when new records have started at offset 0.
 */
import { groupBy } from "../../../core/base/group-by.js"
import type { BrokerId } from "../../../core/base/ids.js"
import type { ReplicaLog } from "../../../client/index.js"
import { table } from "../../command/text.js"
import type { PartitionState } from "../../../client/admin/cluster-state.js"
import { nameOf, readState } from "../../../client/admin/placement/read-state.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import { reassignAll } from "../../../client/admin/placement/reassign.js"
import type { Session, CommandResult } from "./session.js"
import type { StoredReplica } from "../../../client/admin/recovery.js"
import { moveGroupsBack } from "./groups-beyond-end.js"

export interface RecoverFlags {
  readonly dryRun: boolean
  readonly acceptMissing: boolean
  readonly latest?: boolean
}

interface Choice extends PartitionState {
  readonly best: ReplicaLog | undefined
  readonly missing: readonly BrokerId[]
  /** The brokers of `missing` that lack this request, as those of Apache Kafka do. */
  readonly unable: readonly BrokerId[]
  /** No replica has a record, and none proves that the partition is unused. */
  readonly isLost: boolean
  /** Defined if the log is that of the object store. */
  readonly stored?: StoredReplica
  readonly storeProblem?: string
}

/** Partitions that a message lists. */
const namedMax = 5
/** Partitions that are compared and elected at the same time. */
const partitionsAtOnce = 1000

export async function recover(session: Session, flags: RecoverFlags): Promise<CommandResult> {
  const { admin, say } = session
  const { dryRun, acceptMissing } = flags
  const { brokers, partitions } = await readState(admin)
  const registered = new Set(brokers.map(({ id }) => id))
  const leaderless = partitions.filter(({ leader }) => leader === -1)
  const choices: Choice[] = []
  for (let from = 0; from < leaderless.length; from += partitionsAtOnce) {
    const compared = await compare(admin, leaderless.slice(from, from + partitionsAtOnce))
    choices.push(...(await withStore(session, compared, flags)))
  }
  const isReady = ({ best, missing, isLost, storeProblem }: Choice): boolean => {
    // The flag may be meant for a lost broker. It must not turn a failed request to the store into an empty partition.
    if (storeProblem !== undefined) return acceptMissing && best!.wasInSync
    return best !== undefined && ((missing.length === 0 && !isLost) || acceptMissing)
  }
  const chosen = choices.filter(isReady) as Ready[]
  const unelected = new Set<Ready>()
  for (let from = 0; !dryRun && from < chosen.length; from += partitionsAtOnce)
    for (const choice of await elect(admin, chosen.slice(from, from + partitionsAtOnce), registered))
      unelected.add(choice)
  const ready = chosen.filter((choice) => !unelected.has(choice))
  const waiting = [
    ...choices.filter((choice) => !isReady(choice)),
    ...[...unelected].map((choice) => ({ ...choice, missing: [choice.best.broker] })),
  ]
  const rows = ready
    .filter(({ stored }) => stored?.endOffset !== 0n)
    .map((each) => [
      nameOf(each),
      String(each.best.broker),
      String(each.best.endOffset),
      each.stored === undefined ? "disk" : "store",
    ])
  const data = {
    dryRun,
    partitions: ready.map(({ topic, partition, best, stored }) => ({
      topic,
      partition,
      leader: best.broker,
      endOffset: Number(best.endOffset),
      ...(stored !== undefined && { fromStore: true, notes: stored.notes }),
    })),
    waiting: waiting.map(({ topic, partition, missing }) => ({ topic, partition, missing })),
  }
  const text = rows.length > 0 ? table(["PARTITION", "LEADER", "END", "FROM"], rows) : []
  for (const each of ready) for (const note of each.stored?.notes ?? []) text.push(`${nameOf(each)}: ${note}`)
  if (leaderless.length === 0) text.push("each partition has a leader")
  if (!dryRun) {
    if (ready.length > 0) text.push(`${some(ready.length, "partition")} recovered`)
    const shortened = ready.filter(({ stored }) => stored?.isConsistent === false)
    await moveGroupsBack(
      session,
      shortened.map(({ topic, partition, best }) => ({ topic, partition, offset: best.endOffset })),
    )
  }
  const reduced = dryRun
    ? []
    : ready.filter((choice) => replicasAfter(choice, registered).length < choice.replicas.length)
  if (reduced.length > 0) {
    const gone = [...new Set(reduced.flatMap(({ replicas }) => replicas.filter((id) => !registered.has(id))))]
    say(
      `${some(reduced.length, "partition")} had replicas on broker ${gone.sort((a, b) => a - b).join(", ")}, which is not registered, and now have fewer: add replicas with ottla cluster reassign`,
    )
  }
  for (const line of storeTexts(ready, "recovered without the object store")) say(line)
  const blocked = storeTexts(waiting, "must wait for the object store")
  for (const line of blocked) say(line)
  if (blocked.length > 0)
    say(
      "correct this, and run this command again. --accept-missing gives up the named offsets and objects. If the whole store is lost, first give the brokers an empty one that has the marker; see docs/reference/tiered-storage.md",
    )
  const lost = waiting.filter(({ missing, storeProblem }) => missing.length === 0 && storeProblem === undefined)
  if (lost.length > 0)
    say(
      `${some(lost.length, "partition")} without any record, on replicas that have never been in sync: ${lost.slice(0, namedMax).map(nameOf).join(", ")}${lost.length > namedMax ? ", ..." : ""}. If the disks of these brokers were replaced, stop them and restore the logs from a backup: ottla cluster restore --logs. To start at offset 0 without the former records, add --accept-missing`,
    )
  for (const line of unaskedTexts(waiting)) say(line)
  return { data, text, exitCode: waiting.length > 0 ? 1 : 0 }
}

function storeTexts(choices: readonly Choice[], result: string): string[] {
  const failed = choices.filter(({ storeProblem }) => storeProblem !== undefined)
  const lines = failed.slice(0, namedMax).map((choice) => `${nameOf(choice)} ${result}: ${choice.storeProblem}`)
  return failed.length > namedMax ? [...lines, `${some(failed.length - namedMax, "more partition")} ${result}`] : lines
}

/** Messages about replicas that do not respond, with what to do. */
function unaskedTexts(waiting: readonly Choice[]): string[] {
  const ids = (all: readonly BrokerId[]) => [...new Set(all)].sort((a, b) => a - b).join(", ")
  const silentOf = ({ missing, unable }: Choice) => missing.filter((id) => !unable.includes(id))
  const silent = waiting.filter((choice) => silentOf(choice).length > 0)
  const lines: string[] = []
  const doubtful = silent.filter(({ best }) => best !== undefined)
  if (doubtful.length > 0)
    lines.push(
      `${some(doubtful.length, "partition")} must wait for broker ${ids(doubtful.flatMap(silentOf))}, which may have more records: start it and run this command again, or add --accept-missing if its disk is lost`,
    )
  const unknown = silent.filter(({ best }) => best === undefined)
  if (unknown.length > 0)
    lines.push(
      `${some(unknown.length, "partition")} must wait, because no replica responds: start broker ${ids(unknown.flatMap(silentOf))} and run this command again`,
    )
  const unasked = waiting.filter(({ unable }) => unable.length > 0)
  if (unasked.length > 0)
    lines.push(
      `${some(unasked.length, "partition")} must wait for broker ${ids(unasked.flatMap(({ unable }) => unable))}, which cannot report the records of its replicas. In a cluster of Apache Kafka, use kafka-leader-election.sh with --election-type unclean`,
    )
  return lines
}

async function compare(admin: Session["admin"], partitions: readonly PartitionState[]): Promise<Choice[]> {
  const wanted = partitions.flatMap(({ topic, partition, replicas }) =>
    replicas.map((broker) => ({ topic, partition, broker })),
  )
  const logs = await admin.describeReplicaLogs(wanted)
  let next = 0
  return partitions.map((partition) => {
    const own = logs.slice(next, (next += partition.replicas.length))
    const missing = own.flatMap(({ broker, error }) => (error === undefined ? [] : [broker]))
    const unable = own.flatMap(({ broker, error }) => (error?.code === "UNSUPPORTED_VERSION" ? [broker] : []))
    const found = own.filter((log): log is ReplicaLog => log.error === undefined)
    const best = found.reduce<ReplicaLog | undefined>(
      (most, log) => (most === undefined || hasMore(log, most) ? log : most),
      undefined,
    )
    const isLost = best?.endOffset === 0n && !found.some(({ wasInSync }) => wasInSync)
    return { ...partition, best, missing, unable, isLost }
  })
}

/** Makes the best replica of each partition take the log of the object store, if this has more records. */
async function withStore({ admin, say }: Session, choices: readonly Choice[], flags: RecoverFlags): Promise<Choice[]> {
  const { dryRun, acceptMissing, latest = false } = flags
  const changed = new Map<Choice, Choice>()
  let running = choices.filter(({ best, missing }) => best?.hasStore && (missing.length === 0 || acceptMissing))
  while (running.length > 0) {
    const answers = await admin.recoverFromStore(
      running.map(({ best }) => best!),
      { dryRun, acceptMissing, latest },
    )
    for (const [at, choice] of running.entries()) {
      const stored = answers[at]!
      if (stored.error !== undefined) throw stored.error
      const { isRunning, problem, endOffset } = stored
      if (problem !== null) changed.set(choice, { ...choice, storeProblem: problem })
      else if (endOffset >= 0n)
        changed.set(choice, { ...choice, stored, best: { ...choice.best!, endOffset }, isLost: false })
      else if (!isRunning) changed.set(choice, choice)
    }
    running = running.filter((choice) => !changed.has(choice))
    if (running.length > 0) say(`reading ${some(running.length, "partition")} from the object store`)
  }
  return choices.map((choice) => changed.get(choice) ?? choice)
}

const hasMore = (a: ReplicaLog, b: ReplicaLog): boolean =>
  a.lastEpoch !== b.lastEpoch ? a.lastEpoch > b.lastEpoch : a.endOffset > b.endOffset

type Ready = Choice & { readonly best: ReplicaLog }

/**
 * Puts the chosen replica first. The controller refuses to reorder replicas on brokers that are not registered. A
 * partition from the store keeps none there either, so that a smaller cluster accepts records.
 */
const replicasAfter = (
  { replicas, stored, best: { broker } }: Ready,
  registered: ReadonlySet<BrokerId>,
): readonly BrokerId[] =>
  replicas[0] === broker && (stored === undefined || replicas.every((id) => registered.has(id)))
    ? replicas
    : [broker, ...replicas.filter((id) => id !== broker && registered.has(id))]

/**
 * Elects the chosen replicas, and returns the choices whose broker has failed since the comparison. No other replica
 * may take its place, because the chosen one would then truncate its log.
 */
async function elect(
  admin: Session["admin"],
  choices: readonly Ready[],
  registered: ReadonlySet<BrokerId>,
): Promise<Ready[]> {
  const reordered = choices.flatMap((choice) => {
    const { topic, partition } = choice
    const replicas = replicasAfter(choice, registered)
    return replicas === choice.replicas
      ? []
      : [{ topic, partition, replicas, isReduced: replicas.length < choice.replicas.length }]
  })
  if (reordered.length > 0) await reassignAll(admin, reordered)
  const unelected = new Set<string>()
  for (const [candidate, own] of groupBy(choices, ({ best }) => best.broker))
    for (const result of await admin.electLeaders(own, { type: "unclean", candidate })) {
      if (result.error?.code === "ELIGIBLE_LEADERS_NOT_AVAILABLE") unelected.add(nameOf(result))
      else if (result.error !== undefined) throw result.error
    }
  // Replicas are removed only from a partition with a leader.
  const reduced = reordered.filter((each) => each.isReduced && !unelected.has(nameOf(each)))
  if (reduced.length > 0) await reassignAll(admin, reduced)
  return choices.filter((choice) => unelected.has(nameOf(choice)))
}
