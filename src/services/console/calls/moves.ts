/** Answers the calls that list, start and cancel moves of replicas. */
import * as v from "valibot"
import type { ClusterState } from "../../../client/admin/cluster-state.js"
import { describableTopics, metadataOf, quickAdmin } from "../../../client/admin/diagnosis/inquirer.js"
import { cordon, drainedBy, uncordon } from "../../../client/admin/placement/cordon.js"
import { target } from "../../../client/admin/placement/layout.js"
import { bytesOf, copiesOf } from "../../../client/admin/placement/mover.js"
import { HiddenStateError } from "../../../client/admin/placement/permissions.js"
import { planMoves } from "../../../client/admin/placement/plan.js"
import { nameOf, readState } from "../../../client/admin/placement/read-state.js"
import { hasBalancer, reassignAll } from "../../../client/admin/placement/reassign.js"
import { Room } from "../../../client/admin/placement/room.js"
import { readUsage, type Usage } from "../../../client/admin/placement/usage.js"
import { countText } from "../../../core/base/format.js"
import type { Handlers, UserClients } from "../handler.js"
import type { Preview } from "../shared/calls.js"
import {
  type CancelledMoves,
  type MoveCalls,
  type MoveGoal,
  type MovePlan,
  type PlannedMove,
  type RunningMoves,
  startedMovesMax,
} from "../shared/moves.js"
import { clusterAllows } from "./brokers.js"
import { previewed } from "./previewed.js"
import { nameSchema, partitionSchema, refused } from "./requests.js"

const brokersMax = 1000

const without = (ids: readonly number[], others: readonly number[]): number[] =>
  ids.filter((id) => !others.includes(id))

/** Only those of topics that the user may describe. */
async function runningMoves(clients: UserClients) {
  const moves = await quickAdmin(clients).listPartitionReassignments()
  const inSync = new Map<string, readonly number[]>()
  for (const { name, partitions } of await describableTopics(
    clients,
    moves.map(({ topic }) => topic),
  ))
    for (const each of partitions) inSync.set(nameOf({ topic: name!, partition: each.partitionIndex }), each.isrNodes)
  return moves.flatMap((move) => {
    const isr = inSync.get(nameOf(move))
    return isr === undefined ? [] : { ...move, isr }
  })
}

async function listMoves(clients: UserClients): Promise<RunningMoves | null> {
  if (!(await clusterAllows(clients, "describe"))) return null
  const [moves, usage] = await Promise.all([runningMoves(clients), readUsage(quickAdmin(clients))])
  const rows = moves.map((move) => {
    const from = without(move.replicas, move.adding)
    return { ...move, ...bytesOf([{ ...move, from, before: from, hasBegun: true }], new Set(), usage) }
  })
  const cordoned = [...usage].flatMap(([broker, { isCordoned, replicas }]) =>
    isCordoned ? { broker, replicas: replicas.size } : [],
  )
  return { rows, cordoned, mayChange: await clusterAllows(clients, "alter") }
}

/** Errors: Problem 403; ClientError. */
const stateOf = ({ admin }: UserClients): Promise<ClusterState> =>
  readState(admin).catch((error: unknown) => {
    throw error instanceof HiddenStateError ? refused(403, error.message) : error
  })

/** The console starts all moves at once, so none can use the room that another one frees. */
function obstacleOf(cluster: ClusterState, usage: Usage, moves: readonly PlannedMove[]): string | undefined {
  const reason =
    moves.length > startedMovesMax
      ? `they are more than ${countText(startedMovesMax)}`
      : new Room(cluster.brokers, usage, cluster.partitions).shortage(copiesOf(cluster, moves, () => false))
  return reason && `The moves cannot all run at once, because ${reason}. The command starts them one after the other.`
}

/** A drained broker is cordoned, so the balancer leaves it empty. */
const isUndone = async ({ admin }: UserClients, cluster: ClusterState, { kind }: MoveGoal): Promise<boolean> =>
  kind === "topic" && hasBalancer(admin, cluster)

async function planOf(clients: UserClients, goal: MoveGoal): Promise<Preview<MovePlan>> {
  const [cluster, usage] = [await stateOf(clients), await readUsage(clients.admin)]
  const plan = planMoves(cluster, usage, goal)
  if ("impossible" in plan) throw refused(409, plan.impossible)
  const moves = plan.moves.map(({ topic, partition, before, replicas }) => ({ topic, partition, before, replicas }))
  const isIdle = moves.length === 0 && (goal.kind !== "drain" || usage.get(goal.broker)?.isCordoned === true)
  return {
    state: { moves, isUndone: await isUndone(clients, cluster, goal) },
    obstacle: isIdle ? "There is nothing to move." : obstacleOf(cluster, usage, moves),
  }
}

/** Sizes change, so a new plan may choose other brokers. The shown one holds while it still reaches its goal. */
async function isPlanCurrent(clients: UserClients, goal: MoveGoal, shown: MovePlan): Promise<boolean> {
  const [cluster, usage] = [await stateOf(clients), await readUsage(clients.admin)]
  const present = new Map(cluster.partitions.map((each) => [nameOf(each), target(each)]))
  const isPossible = ({ before, replicas, ...place }: PlannedMove): boolean =>
    present.get(nameOf(place))?.join() === before.join() &&
    without(replicas, before).every((id) => usage.get(id)?.isCordoned === false)
  const isMisplaced = (topic: string, replicas: readonly number[]): boolean =>
    goal.kind === "drain"
      ? replicas.includes(goal.broker)
      : goal.kind === "topic" && topic === goal.topic && without(replicas, goal.to).length > 0
  const planned = new Set(shown.moves.map(nameOf))
  return (
    shown.moves.every(isPossible) &&
    cluster.partitions.every((each) => planned.has(nameOf(each)) || !isMisplaced(each.topic, target(each))) &&
    obstacleOf(cluster, usage, shown.moves) === undefined &&
    shown.isUndone === (await isUndone(clients, cluster, goal))
  )
}

async function cancellationOf(clients: UserClients, topic: string | undefined): Promise<CancelledMoves> {
  const running = await runningMoves(clients)
  const chosen = running.filter((each) => each.topic === (topic ?? each.topic))
  const stillLeft = running.flatMap((each) => (each.topic === (topic ?? each.topic) ? [] : each.removing))
  const brokers = (await metadataOf(clients, [])).brokers.map(({ nodeId }) => ({ id: nodeId, fenced: false }))
  return {
    moves: chosen.map((each) => ({
      topic: each.topic,
      partition: each.partition,
      replicas: without(each.replicas, each.removing),
    })),
    drained: without(await drainedBy(clients.admin, chosen), stillLeft),
    hasBalancer: (await clusterAllows(clients, "describeConfigs")) && (await hasBalancer(clients.admin, { brokers })),
  }
}

const broker = partitionSchema
const brokers = v.pipe(v.array(broker), v.maxLength(brokersMax))
const replicas = v.pipe(brokers, v.nonEmpty())
const place = { topic: nameSchema, partition: partitionSchema }

export const moveHandlers: Handlers<MoveCalls> = {
  "moves.list": { kind: "read", input: v.strictObject({}), run: listMoves },
  ...previewed("moves.start", {
    input: v.variant("kind", [
      v.strictObject({ kind: v.literal("balance") }),
      v.strictObject({ kind: v.literal("drain"), broker }),
      v.strictObject({ kind: v.literal("topic"), topic: nameSchema, to: replicas }),
    ]),
    preview: planOf,
    pinned: {
      state: v.strictObject({
        moves: v.pipe(v.array(v.strictObject({ ...place, before: replicas, replicas })), v.maxLength(startedMovesMax)),
        isUndone: v.boolean(),
      }),
      holds: isPlanCurrent,
    },
    async apply({ admin }, goal, { moves }) {
      const notes = goal.kind === "drain" ? [await cordon(admin, goal.broker)] : []
      await reassignAll(admin, moves)
      return { moves: moves.length, notes }
    },
  }),
  ...previewed("moves.cancel", {
    input: v.strictObject({ topic: v.optional(nameSchema), endsDrains: v.boolean() }),
    async preview(clients, { topic }) {
      const state = await cancellationOf(clients, topic)
      return { state, obstacle: state.moves.length === 0 ? "No replica is being moved." : undefined }
    },
    pinned: {
      state: v.strictObject({
        moves: v.array(v.strictObject({ ...place, replicas })),
        drained: brokers,
        hasBalancer: v.boolean(),
      }),
      // Moves end all the time. But one that has begun since is not the user's to cancel unseen.
      async holds(clients, { topic }, shown) {
        const targets = new Map(shown.moves.map((each) => [nameOf(each), each.replicas.join()]))
        const { moves, drained } = await cancellationOf(clients, topic)
        const isKnown = moves.every((each) => targets.get(nameOf(each)) === each.replicas.join())
        return moves.length > 0 && isKnown && drained.join() === shown.drained.join()
      },
    },
    async apply(clients, { endsDrains }, { moves, drained }) {
      const running = new Set((await runningMoves(clients)).map(nameOf))
      const cancelled = moves.filter((each) => running.has(nameOf(each))).map((each) => ({ ...each, replicas: null }))
      await reassignAll(clients.admin, cancelled)
      const notes = await Promise.all((endsDrains ? drained : []).map((id) => uncordon(clients.admin, id)))
      return { moves: cancelled.length, notes }
    },
  }),
}
