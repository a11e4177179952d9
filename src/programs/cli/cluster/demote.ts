/**
 * `ottla cluster demote`: takes the leaderships away from the brokers of a node, or returns them.
 *
 * It needs no answer of that node, which clients may not be able to reach.
 */
import type { Admin, TopicPartition } from "../../../client/index.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import { brokersOfNode, unknownMachine } from "../../../client/admin/placement/nodes.js"
import { nameOf } from "../../../client/admin/placement/read-state.js"
import type { BrokerId } from "../../../core/base/ids.js"
import { demotedSetting } from "../../../core/config/demoted-brokers.js"
import { pause } from "../../../core/env/waiting.js"
import { CommandError, NotFoundError } from "../../command/errors.js"
import type { CommandResult, Session } from "./session.js"

export interface DemoteFlags {
  readonly undo: boolean
  readonly dryRun: boolean
}

/** The command ends if no leadership has moved for this time. */
const progressMsMax = 5000
const lookAgainMs = 200

interface Placed extends TopicPartition {
  readonly leader: BrokerId
  readonly replicas: readonly BrokerId[]
  readonly isr: readonly BrokerId[]
}

export async function demoteNode(session: Session, flags: DemoteFlags, id: BrokerId): Promise<CommandResult> {
  const { admin } = session
  // Apache Kafka would store the setting without an effect.
  if (!(await admin.capabilities()).isOttla) throw new CommandError("only Ottla can demote a node")
  const brokers = await brokersOf(admin, id)
  const isOwn = (brokerId: BrokerId): boolean => brokers.includes(brokerId)
  const before = await partitionsOf(admin)
  const led = before.filter(({ leader }) => isOwn(leader))
  const due = flags.undo
    ? before.filter(({ leader, replicas, isr }) => !isOwn(leader) && isOwn(replicas[0]!) && isr.includes(replicas[0]!))
    : led.filter(({ isr }) => !isr.every(isOwn))
  if (flags.dryRun)
    return {
      data: { dryRun: true, node: id, brokers, elections: due.map(nameOf) },
      text: [`${some(due.length, "leadership")} would ${flags.undo ? "return to" : "leave"} node ${id}`],
    }
  const changes = [
    flags.undo ? ({ name: demotedSetting, operation: "delete" } as const) : { name: demotedSetting, value: "true" },
  ]
  const resources = brokers.map((brokerId) => ({ type: "broker", name: String(brokerId), changes }) as const)
  for (const { error } of await admin.incrementalAlterConfigs(resources)) if (error !== undefined) throw error
  if (flags.undo) {
    const results = due.length === 0 ? [] : await admin.electLeaders(due)
    const moved = results.filter((each) => each.error === undefined && each.elected).length
    const text = [`node ${id} may lead again, and ${some(moved, "leadership")} returned to it`]
    return { data: { node: id, brokers, demoted: false, moved }, text }
  }
  const kept = await untilMoved(session, isOwn)
  const moved = Math.max(0, led.length - kept.length)
  const text = [
    `node ${id} is demoted, and ${some(moved, "leadership")} moved. To undo this: ottla cluster demote ${id} --undo`,
  ]
  if (kept.length > 0)
    text.push(
      `it still leads ${some(kept.length, "partition")} that no other broker can lead now (${kept.slice(0, 3).map(nameOf).join(", ")})`,
    )
  return { data: { node: id, brokers, demoted: true, moved, kept: kept.map(nameOf) }, text }
}

/** Errors: NotFoundError; CommandError if `id` is not that of a node. */
async function brokersOf(admin: Admin, id: BrokerId): Promise<BrokerId[]> {
  const { brokers } = await admin.describeCluster({ includeFenced: true })
  const all = brokers.map((each) => ({ ...each, machine: unknownMachine(each.id), fenced: each.isFenced }))
  const own = brokersOfNode(all, id).map((each) => each.id)
  if (!own.includes(id))
    throw new NotFoundError(`there is no broker ${id}; there are ${all.map((each) => each.id).join(", ")}`)
  if (own[0] !== id) throw new CommandError(`${id} is a broker of node ${own[0]}: give the id of the node`)
  return own
}

async function partitionsOf(admin: Admin): Promise<Placed[]> {
  return (await admin.describeTopics()).flatMap((topic) =>
    topic.error === undefined ? topic.partitions.map((each) => ({ ...each, topic: topic.name })) : [],
  )
}

/** Returns the partitions that the demoted brokers keep. */
async function untilMoved({ admin, env }: Session, isOwn: (brokerId: BrokerId) => boolean): Promise<Placed[]> {
  let fewest = Number.POSITIVE_INFINITY
  for (let movedMs = 0; ; await pause(env.timers, lookAgainMs)) {
    const led = (await partitionsOf(admin)).filter(({ leader }) => isOwn(leader))
    const nowMs = env.clock.monotonicMs()
    if (led.length < fewest) [fewest, movedMs] = [led.length, nowMs]
    if (led.every(({ isr }) => isr.every(isOwn)) || nowMs - movedMs > progressMsMax) return led
  }
}
