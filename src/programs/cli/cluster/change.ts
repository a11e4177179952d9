/** `ottla cluster balance`, `drain`, `drain-node` and `reassign`. Each has a --dry-run. */
import { decodeText } from "../../../core/base/text-encoding.js"
import type { BrokerId } from "../../../core/base/ids.js"
import { table } from "../../command/text.js"
import type { Reassignment, TopicPartition } from "../../../client/index.js"
import { CommandError, NotFoundError, UsageError } from "../../command/errors.js"
import { readLimited } from "../../command/limited-input.js"
import type { ClusterState } from "../../../client/admin/cluster-state.js"
import { nameOf, readState } from "../../../client/admin/placement/read-state.js"
import { some } from "../../../client/admin/diagnosis/health.js"
import { hasBalancer, reassignAll } from "../../../client/admin/placement/reassign.js"
import { expectBroker, expectNode } from "./members.js"
import { carryOut, type MoveFlags } from "./moves.js"
import { afterDrain, readMembers } from "./next-steps.js"
import { nonLeaders } from "./non-leaders.js"
import { cordon, drainedBy } from "../../../client/admin/placement/cordon.js"
import { freeShares, keepsFree, target } from "../../../client/admin/placement/layout.js"
import { type Goal, type Move, planMoves } from "../../../client/admin/placement/plan.js"
import { readUsage } from "../../../client/admin/placement/usage.js"
import type { Session, CommandResult } from "./session.js"
import { fitMoves } from "../../../client/admin/placement/room.js"
import { cordonSetting } from "../../../core/config/cordoned-directories.js"
import { usualReplicas } from "../../../core/base/min-isr.js"

export async function balance(
  session: Session,
  flags: MoveFlags & { readonly leadersOnly: boolean },
): Promise<CommandResult> {
  const state = await readState(session.admin)
  const moves = flags.leadersOnly ? [] : await movesFor(session, state, { kind: "balance" })
  if (flags.dryRun) {
    const excluded = await nonLeaders(session.admin)
    const misled = state.partitions.filter((each) => each.leader !== target(each)[0] && !excluded.has(target(each)[0]!))
    const text = [
      ...planText(moves),
      `${some(misled.length, "partition")} would return to the preferred leader${misled.length > 0 && misled.length <= 10 ? `: ${misled.map(nameOf).join(", ")}` : ""}`,
    ]
    return { data: { dryRun: true, moves, elections: misled.map(nameOf) }, text }
  }
  const moved = await carryOut(session, state, moves, flags, () => !flags.leadersOnly)
  const elected = (await session.admin.electLeaders()).filter((each) => each.error === undefined && each.elected).length
  return {
    data: { moved, elected },
    text: [`${some(moved, "partition")} moved, ${some(elected, "partition")} returned to the preferred leader`],
  }
}

export async function drain(session: Session, flags: MoveFlags, id: BrokerId): Promise<CommandResult> {
  const state = await readState(session.admin)
  expectBroker(state, id)
  return drainBrokers(session, flags, state, [id], `broker ${id}`, { broker: id })
}

/** Drains all brokers of a node in one plan, so that no replica moves from one of them to another. */
export async function drainNode(session: Session, flags: MoveFlags, id: BrokerId): Promise<CommandResult> {
  const state = await readState(session.admin)
  const brokers = expectNode(state, id).map((broker) => broker.id)
  if (brokers.length === 0) throw new NotFoundError(`node ${id} is only a controller, and has no broker to drain`)
  return drainBrokers(session, flags, state, brokers, `node ${id}`, { node: id, brokers })
}

/** `subject` names the brokers in texts, and `keys` in JSON. */
async function drainBrokers(
  session: Session,
  flags: MoveFlags,
  state: ClusterState,
  ids: readonly BrokerId[],
  subject: string,
  keys: object,
): Promise<CommandResult> {
  const moves = await movesFor(session, state, { kind: "drain", broker: ids[0]!, further: ids.slice(1) })
  if (flags.dryRun) return { data: { dryRun: true, moves }, text: planText(moves) }
  for (const id of ids) session.say(await cordon(session.admin, id))
  const isDrained = (id: BrokerId): boolean => ids.includes(id)
  const moved = await carryOut(session, state, moves, flags, ({ from }) => from.some(isDrained))
  // A cordon does not stop assignments that name the broker, and may have been refused.
  const after = await readState(session.admin)
  const left = after.partitions.filter(({ replicas }) => replicas.some(isDrained))
  if (left.length > 0)
    throw new CommandError(
      `${subject} has received ${some(left.length, "partition")} in the meantime (${left.slice(0, 3).map(nameOf).join(", ")}): run the command again`,
    )
  return {
    data: { ...keys, moved },
    text: [
      `${subject} has no partitions left (${some(moved, "partition")} moved)`,
      ...afterDrain(await readMembers(session.admin), after, ids[0]!),
    ],
  }
}

export interface ReassignFlags extends MoveFlags {
  readonly plan?: string
  readonly topic?: string
  readonly to?: readonly number[]
  readonly replicationFactor?: number
  readonly all?: boolean
  readonly cancel: boolean
  readonly list: boolean
}

export async function reassign(session: Session, flags: ReassignFlags): Promise<CommandResult> {
  const ways = [flags.plan !== undefined, flags.to !== undefined, flags.cancel, flags.list].filter(Boolean).length
  if (flags.all) {
    if (ways > 0 || flags.topic !== undefined || flags.replicationFactor === undefined)
      throw new UsageError("--all needs --replication-factor, and no --topic, --to, --plan, --list or --cancel")
    return raiseAll(session, flags, flags.replicationFactor)
  }
  const setsOnlyFactor = ways === 0 && flags.topic !== undefined && flags.replicationFactor !== undefined
  if (ways !== 1 && !setsOnlyFactor)
    throw new UsageError(
      "give one of --plan file.json, --topic name with --to 1,2,3 or --replication-factor 3, --list or --cancel; see ottla cluster reassign --help",
    )
  if (flags.list || flags.cancel) return listOrCancel(session, flags)
  const state = await readState(session.admin)
  let moves: readonly Move[]
  let isNamed = (partition: TopicPartition) => partition.topic === flags.topic
  if (flags.plan !== undefined) {
    const wanted = readPlan(flags.plan)
    const names = new Set(wanted.map(nameOf))
    isNamed = (partition) => names.has(nameOf(partition))
    moves = movesOfFile(state, flags.plan, wanted)
    const { refusal } = fitMoves(state, await readUsage(session.admin), moves)
    if (refusal !== undefined) throw new CommandError(refusal)
  } else {
    if (flags.topic === undefined) throw new UsageError("--to needs --topic")
    if (!state.partitions.some(({ topic }) => topic === flags.topic))
      throw new NotFoundError(`there is no topic ${flags.topic}`)
    const { topic, to, replicationFactor: factor } = flags
    moves = await movesFor(session, state, { kind: "topic", topic, to, factor })
  }
  if (flags.dryRun) return { data: { dryRun: true, moves }, text: planText(moves) }
  if (!setsOnlyFactor && (await hasBalancer(session.admin, state)))
    session.say("warning: the balancer is on, and undoes an uneven placement (ottla.balancer.enable)")
  const moved = await carryOut(session, state, moves, flags, isNamed)
  return { data: { moved }, text: [`${some(moved, "partition")} moved`] }
}

/** The minimum comes last, because it would stop the writes to a topic with two replicas during a restart. */
async function raiseAll(session: Session, flags: MoveFlags, factor: number): Promise<CommandResult> {
  const state = await readState(session.admin)
  const moves = await movesFor(session, state, { kind: "raise", factor })
  if (flags.dryRun) return { data: { dryRun: true, moves }, text: planText(moves) }
  const moved = await carryOut(session, state, moves, flags, () => true)
  const raised = factor >= usualReplicas && (await raiseMinimum(session))
  const text = [`${some(moved, "partition")} moved`, ...(raised ? ["min.insync.replicas is now 2"] : [])]
  return { data: { moved }, text }
}

/** Returns whether the minimum of the cluster was 1. A topic keeps its own. */
async function raiseMinimum({ admin }: Session): Promise<boolean> {
  const [name, cluster] = ["min.insync.replicas", { type: "broker", name: "" } as const]
  const described = (await admin.describeConfigs([{ ...cluster, keys: [name] }]))[0]!
  if (described.error !== undefined) throw described.error
  if (described.configs[0]?.value !== "1") return false
  const { error } = (await admin.incrementalAlterConfigs([{ ...cluster, changes: [{ name, value: "2" }] }]))[0]!
  if (error !== undefined) throw error
  return true
}

async function listOrCancel(session: Session, flags: ReassignFlags): Promise<CommandResult> {
  const { admin, say } = session
  const state = await readState(admin)
  const moving = state.partitions.filter(
    ({ topic, adding, removing }) =>
      adding.length + removing.length > 0 && (flags.topic === undefined || topic === flags.topic),
  )
  const data = moving.map(({ topic, partition, replicas, adding, removing, isr }) => ({
    topic,
    partition,
    replicas,
    adding,
    removing,
    isr,
  }))
  if (flags.list || flags.dryRun)
    return {
      data,
      text:
        moving.length === 0
          ? ["no reassignment is in progress"]
          : table(
              ["PARTITION", "REPLICAS", "COMING", "GOING", "IN SYNC"],
              moving.map((each) => [
                nameOf(each),
                each.replicas.join(),
                each.adding.join(),
                each.removing.join(),
                each.isr.join(),
              ]),
            ),
    }
  if (moving.length > 0) {
    say(`cancelling ${some(moving.length, "reassignment")}`)
    if (await hasBalancer(admin, state))
      say(
        "warning: the balancer starts its moves again. To stop it: ottla config set broker ottla.balancer.enable=false",
      )
    for (const id of await drainedBy(admin, moving))
      say(`broker ${id} stays cordoned. To end its drain: ottla config unset broker/${id} ${cordonSetting}`)
    await reassignAll(
      admin,
      moving.map(({ topic, partition }) => ({ topic, partition, replicas: null })),
    )
  }
  return { data: { cancelled: moving.length }, text: [`${some(moving.length, "reassignment")} cancelled`] }
}

/** Kafka's format: `{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [1, 2, 3]}]}`. */
function movesOfFile(state: ClusterState, path: string, wanted: ReturnType<typeof readPlan>): Move[] {
  const moves: Move[] = []
  const problems: string[] = []
  const partitions = new Map(state.partitions.map((each) => [nameOf(each), each]))
  for (const { topic, partition, replicas } of wanted) {
    const name = nameOf({ topic, partition })
    const known = partitions.get(name)
    const strangers = replicas.filter((id) => !state.brokers.some((broker) => broker.id === id))
    if (known === undefined) problems.push(`there is no partition ${name}`)
    else if (strangers.length > 0) problems.push(`${name}: there is no broker ${strangers.join(", ")}`)
    else if (new Set(replicas).size !== replicas.length) problems.push(`${name}: a broker is listed twice`)
    else if (replicas.length === 0) problems.push(`${name}: the list of replicas is empty`)
    else if (replicas.join() !== target(known).join()) moves.push({ topic, partition, replicas, before: target(known) })
  }
  if (problems.length > 0) throw new CommandError(`--plan ${path}: ${problems.slice(0, 10).join("; ")}`)
  return moves
}

function readPlan(path: string): (Reassignment & { readonly replicas: readonly BrokerId[] })[] {
  const wrong = (reason: string) =>
    new UsageError(
      `--plan ${path}: ${reason}; the format is Kafka's {"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2,3]}]}`,
    )
  let parsed: unknown
  try {
    parsed = JSON.parse(decodeText(readLimited(path)))
  } catch (error) {
    throw wrong((error as Error).message)
  }
  const partitions = (parsed as { partitions?: unknown } | null)?.partitions
  if (!Array.isArray(partitions)) throw wrong("there is no list of partitions")
  return partitions.map((each: unknown) => {
    const { topic, partition, replicas } = Object(each) as Record<string, unknown>
    const isId = (id: unknown): id is number => Number.isInteger(id) && Number(id) >= 0
    if (typeof topic !== "string" || !isId(partition) || !Array.isArray(replicas) || !replicas.every(isId))
      throw wrong(`${JSON.stringify(each)} is not a partition with replicas`)
    return { topic, partition, replicas }
  })
}

async function movesFor({ admin, say }: Session, state: ClusterState, goal: Goal): Promise<readonly Move[]> {
  const usage = await readUsage(admin)
  const plan = planMoves(state, usage, goal)
  if ("impossible" in plan) throw new CommandError(plan.impossible)
  if (goal.kind === "balance")
    for (const [id, disk] of usage)
      if (disk.isCordoned) say(`broker ${id} gets no replicas, because it is cordoned`)
      else if (!keepsFree(disk, freeShares.spare))
        say(`broker ${id} gets no large replicas, because less than ${freeShares.spare * 100} % of its disk is free`)
  return plan.moves
}

function planText(moves: readonly Move[]): string[] {
  if (moves.length === 0) return ["nothing to move"]
  const rows = moves.map((each) => [nameOf(each), each.before.join(), each.replicas.join()])
  return [...table(["PARTITION", "NOW", "THEN"], rows), `${some(moves.length, "partition")} would move`]
}
