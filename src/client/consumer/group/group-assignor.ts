/**
 * The assignor as a member of a classic group uses it: it writes the member's subscription, and it writes all
 * assignments if the member is the leader.
 *
 * The built-in assignors and the custom assigners of kafkajs programs both have this interface.
 */
import type { ClassicAssignor } from "../../../core/assignment/classic-assignors.js"
import type { Env } from "../../../core/env/env.js"
import { ClientError } from "../../errors.js"
import { readMember, type SubscriptionData, writeAssignments, writeSubscription } from "./classic-payloads.js"

/** A member as the coordinator reports it to the leader. */
export interface JoinedMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  /** The subscription that the member's assignor has written. */
  readonly metadata: Buffer
}

export interface MemberAssignment {
  readonly memberId: string
  readonly assignment: Buffer
}

export interface GroupToAssign {
  readonly members: readonly JoinedMember[]
  /** The leader's own topics. */
  readonly topics: readonly string[]
  /** Number of partitions of the topics of all members. A topic that does not exist has none. */
  readonly partitionCounts: ReadonlyMap<string, number>
}

export interface GroupAssignor {
  readonly name: string
  /** See `ClassicAssignor`. */
  readonly isCooperative: boolean
  /** `assign` ends by itself and gets no time limit, which a pause of the process would exceed. */
  readonly endsByItself?: boolean
  subscription(data: SubscriptionData): Buffer
  assign(group: GroupToAssign): Promise<readonly MemberAssignment[]>
  /** What the program should change about such a result of `assign`. A consumer logs only its first warning. */
  warningOf?(members: readonly JoinedMember[], assignments: readonly MemberAssignment[]): string | undefined
}

export const builtIn = (assignor: ClassicAssignor): GroupAssignor => ({
  name: assignor.name,
  isCooperative: assignor.isCooperative,
  subscription: (data) => writeSubscription(assignor, data),
  assign: async ({ members, partitionCounts }) =>
    writeAssignments(
      assignor.assign({
        members: members.map((each) => readMember(assignor, each.memberId, each.groupInstanceId, each.metadata)),
        partitionCounts,
      }),
    ),
})

/** An assignor has thrown an error or has not finished in time. The membership ends. */
export class AssignorError extends ClientError {
  override name = "AssignorError"
  constructor(assignor: string, problem: string, cause?: unknown) {
    super("ASSIGNOR_FAILED", `the partition assigner "${assignor}" ${problem}`, false, cause)
  }
}

/** Errors: those of the assignor; AssignorError after `withinMs`. `signal` only removes the timer. */
export function assignWithin(
  env: Env,
  assignor: GroupAssignor,
  group: GroupToAssign,
  withinMs: number,
  signal: AbortSignal,
): Promise<readonly MemberAssignment[]> {
  if (assignor.endsByItself) return assignor.assign(group)
  return new Promise((resolve, reject) => {
    const timer = env.timers.after(withinMs, () => {
      end()
      reject(new AssignorError(assignor.name, `has not finished within ${withinMs} ms`))
    })
    const end = (): void => {
      timer.cancel()
      signal.removeEventListener("abort", end)
    }
    signal.addEventListener("abort", end)
    assignor.assign(group).finally(end).then(resolve, reject)
  })
}
