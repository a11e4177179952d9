/** Answers the calls that list, plan, start and cancel moves of replicas. */
import * as v from "valibot"
import type { ClusterState } from "../../../client/admin/cluster-state.js"
import { describableTopics, quickAdmin } from "../../../client/admin/diagnosis/inquirer.js"
import { HiddenStateError } from "../../../client/admin/placement/permissions.js"
import { cordon } from "../../../client/admin/placement/cordon.js"
import { target } from "../../../client/admin/placement/layout.js"
import { planMoves } from "../../../client/admin/placement/plan.js"
import { nameOf, readState } from "../../../client/admin/placement/read-state.js"
import { reassignAll } from "../../../client/admin/placement/reassign.js"
import { readUsage } from "../../../client/admin/placement/usage.js"
import type { Handlers, UserClients } from "../handler.js"
import { type MoveCalls, type RunningMove, startedMovesMax } from "../shared/moves.js"
import { clusterAllows } from "./brokers.js"
import { nameSchema, partitionSchema, refused } from "./requests.js"
import { copiesOf } from "../../../client/admin/placement/mover.js"
import { Room } from "../../../client/admin/placement/room.js"

const brokersMax = 1000

/** Only those of topics that the user may describe. */
async function runningMoves(clients: UserClients): Promise<RunningMove[]> {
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

/** Errors: Problem 403; ClientError. */
const stateOf = ({ admin }: UserClients): Promise<ClusterState> =>
  readState(admin).catch((error: unknown) => {
    throw error instanceof HiddenStateError ? refused(403, error.message) : error
  })

const broker = partitionSchema
const brokers = v.pipe(v.array(broker), v.nonEmpty(), v.maxLength(brokersMax))
const move = v.strictObject({ topic: nameSchema, partition: partitionSchema, before: brokers, replicas: brokers })

export const moveHandlers: Handlers<MoveCalls> = {
  "moves.list": {
    kind: "read",
    input: v.strictObject({}),
    async run(clients) {
      if (!(await clusterAllows(clients, "describe"))) return null
      return { rows: await runningMoves(clients), mayChange: await clusterAllows(clients, "alter") }
    },
  },
  "moves.plan": {
    kind: "read",
    input: v.variant("kind", [
      v.strictObject({ kind: v.literal("balance") }),
      v.strictObject({ kind: v.literal("drain"), broker }),
      v.strictObject({ kind: v.literal("topic"), topic: nameSchema, to: brokers }),
    ]),
    async run(clients, goal) {
      const plan = planMoves(await stateOf(clients), await readUsage(clients.admin), goal)
      if ("impossible" in plan) throw refused(409, plan.impossible)
      return [...plan.moves]
    },
  },
  "moves.start": {
    kind: "change",
    input: v.strictObject({ moves: v.pipe(v.array(move), v.maxLength(startedMovesMax)), drained: v.optional(broker) }),
    async run(clients, { moves, drained }) {
      const state = await stateOf(clients)
      const present = new Map(state.partitions.map((each) => [nameOf(each), target(each).join()]))
      const changed = moves.find((each) => present.get(nameOf(each)) !== each.before.join())
      if (changed !== undefined)
        throw refused(409, `the replicas of ${nameOf(changed)} have changed`, "show the plan again")
      // The console starts all moves at once, so none can use the room that another one frees.
      const room = new Room(state.brokers, await readUsage(clients.admin), state.partitions)
      const shortage = room.shortage(copiesOf(state, moves, () => false))
      if (shortage !== undefined)
        throw refused(
          409,
          `the moves cannot all run at once, because ${shortage}`,
          "use `ottla cluster balance`, `drain` or `reassign`, which start each move when it has room",
        )
      const note = drained === undefined ? null : await cordon(clients.admin, drained)
      await reassignAll(clients.admin, moves)
      return note
    },
  },
  "moves.cancel": {
    kind: "change",
    input: v.strictObject({ topic: v.optional(nameSchema) }),
    async run(clients, input) {
      const moves = (await runningMoves(clients)).filter(({ topic }) => topic === (input.topic ?? topic))
      await reassignAll(
        clients.admin,
        moves.map(({ topic, partition }) => ({ topic, partition, replicas: null })),
      )
      return moves.length
    },
  },
}
