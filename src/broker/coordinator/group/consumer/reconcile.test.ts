import assert from "node:assert/strict"
import { test } from "node:test"
import type { Assignment } from "../../../../core/assignment/assignor.js"
import { type MemberPosition, type MemberState, memberStates } from "./consumer-member.js"
import type { OwnedPartitions } from "./owned-partitions.js"
import { reconcile } from "./reconcile.js"

const { stable, unrevokedPartitions: unrevoked, unreleasedPartitions: unreleased, unknown } = memberStates

/** "1@3 2@4": partitions of topic t with the epochs in which they were assigned. */
function owned(text: string): OwnedPartitions {
  if (text === "") return new Map()
  return new Map([["t", new Map(text.split(" ").map((each) => each.split("@").map(Number) as [number, number]))]])
}

const partitions = (text: string): readonly number[] => (text === "" ? [] : text.split(" ").map(Number))

const ownedText = (held: OwnedPartitions): string =>
  [...(held.get("t") ?? [])]
    .sort(([a], [b]) => a - b)
    .map(([partition, epoch]) => `${partition}@${epoch}`)
    .join(" ")

interface Row {
  readonly rule: string
  /** state, epoch, assigned partitions, partitions to give up */
  readonly is: readonly [MemberState, number, string, string?]
  /** epoch and partitions */
  readonly target: readonly [number, string]
  /** The partitions that the member reports. Null: the request does not contain them. */
  readonly reported: string | null
  readonly taken?: string
  readonly isUnsubscribed?: boolean
  readonly hasSubscriptionChanged?: boolean
  /** state, epoch, assigned partitions, partitions to give up; or "same" */
  readonly becomes: readonly [MemberState, number, string, string?] | "same"
}

const rows: readonly Row[] = [
  {
    rule: "a new member receives free partitions",
    is: [stable, 0, ""],
    target: [3, "0 1"],
    reported: "",
    becomes: [stable, 3, "0@3 1@3"],
  },
  {
    rule: "a new member waits for partitions of other members",
    is: [stable, 0, ""],
    target: [3, "0 1"],
    reported: "",
    taken: "1",
    becomes: [unreleased, 3, "0@3"],
  },
  {
    rule: "a new member without a target is stable at once",
    is: [stable, 0, ""],
    target: [3, ""],
    reported: "",
    becomes: [stable, 3, ""],
  },
  {
    rule: "a stable member at the target's epoch does not change",
    is: [stable, 3, "0@2"],
    target: [3, "0"],
    reported: null,
    becomes: "same",
  },
  {
    rule: "a member whose target did not change gets its epoch, and its partitions keep theirs",
    is: [stable, 3, "0@2"],
    target: [4, "0"],
    reported: null,
    becomes: [stable, 4, "0@2"],
  },
  {
    rule: "partitions are taken away first, in the old epoch, and no others are added until the member has given them up",
    is: [stable, 3, "0@2 1@2"],
    target: [4, "1 2"],
    reported: "0 1",
    becomes: [unrevoked, 3, "1@2", "0@2"],
  },
  {
    rule: "a member that does not report its partitions is assumed to have all of them",
    is: [stable, 3, "0@2 1@2"],
    target: [4, "1"],
    reported: null,
    becomes: [unrevoked, 3, "1@2", "0@2"],
  },
  {
    rule: "partitions that the member does not have any more need not be given up",
    is: [stable, 3, "0@2 1@2"],
    target: [4, "1 2"],
    reported: "1",
    becomes: [stable, 4, "1@2 2@4"],
  },
  {
    rule: "the member does not change until it has given up all partitions that were taken away",
    is: [unrevoked, 3, "1@2", "0@2"],
    target: [4, "1 2"],
    reported: "0 1",
    becomes: "same",
  },
  {
    rule: "a heartbeat that reports no list of partitions does not confirm that they were given up",
    is: [unrevoked, 3, "1@2", "0@2"],
    target: [4, "1 2"],
    reported: null,
    becomes: "same",
  },
  {
    rule: "a member that has given up its partitions moves to the target's epoch",
    is: [unrevoked, 3, "1@2", "0@2"],
    target: [4, "1 2"],
    reported: "1",
    becomes: [stable, 4, "1@2 2@4"],
  },
  {
    rule: "a member that has given up its partitions waits for those of other members",
    is: [unrevoked, 3, "1@2", "0@2"],
    target: [4, "1 2"],
    reported: "1",
    taken: "2",
    becomes: [unreleased, 4, "1@2"],
  },
  {
    rule: "a newer target can take away more partitions after the first ones were given up",
    is: [unrevoked, 3, "1@2 2@3", "0@2"],
    target: [5, "1"],
    reported: "1 2",
    becomes: [unrevoked, 3, "1@2", "2@3"],
  },
  {
    rule: "a partition that was given up can be assigned again, with a new epoch",
    is: [unrevoked, 3, "1@2", "0@2"],
    target: [5, "0 1"],
    reported: "1",
    becomes: [stable, 5, "0@5 1@2"],
  },
  {
    rule: "a partition that was taken away but not given up is not assigned again in the same step",
    is: [unrevoked, 3, "1@2", "0@2"],
    target: [5, "0 1"],
    reported: "0 1",
    becomes: "same",
  },
  {
    rule: "a waiting member receives partitions that have become free",
    is: [unreleased, 4, "1@2"],
    target: [4, "1 2 3"],
    reported: null,
    taken: "3",
    becomes: [unreleased, 4, "1@2 2@4"],
  },
  {
    rule: "a waiting member is stable when it has all its partitions",
    is: [unreleased, 4, "1@2 2@4"],
    target: [4, "1 2 3"],
    reported: null,
    becomes: [stable, 4, "1@2 2@4 3@4"],
  },
  {
    rule: "a waiting member does not change if no partition is free",
    is: [unreleased, 4, "1@2"],
    target: [4, "1 2"],
    reported: null,
    taken: "2",
    becomes: "same",
  },
  {
    rule: "a waiting member follows a newer target",
    is: [unreleased, 4, "1@2"],
    target: [5, "2"],
    reported: "1",
    taken: "2",
    becomes: [unrevoked, 4, "", "1@2"],
  },
  {
    rule: "a waiting member is stable if a newer target no longer has the partitions it waits for",
    is: [unreleased, 4, "1@2"],
    target: [5, "1"],
    reported: null,
    becomes: [stable, 5, "1@2"],
  },
  {
    rule: "partitions of topics that are no longer subscribed to are taken away before there is a new target",
    is: [stable, 4, "0@2 1@2"],
    target: [4, "0 1"],
    reported: "0 1",
    isUnsubscribed: true,
    hasSubscriptionChanged: true,
    becomes: [unrevoked, 4, "", "0@2 1@2"],
  },
  {
    rule: "partitions of topics that the member does not subscribe to are not assigned",
    is: [stable, 0, ""],
    target: [4, "0 1"],
    reported: "",
    isUnsubscribed: true,
    becomes: [stable, 4, ""],
  },
  {
    rule: "another change of the subscription adds to the partitions that the member has to give up",
    is: [unrevoked, 4, "1@2", "0@2"],
    target: [5, "1"],
    reported: "0 1",
    isUnsubscribed: true,
    hasSubscriptionChanged: true,
    becomes: [unrevoked, 4, "", "0@2 1@2"],
  },
  {
    rule: "a member without partitions starts again if its state is of a later version",
    is: [unknown, 4, ""],
    target: [5, "0"],
    reported: "",
    becomes: [stable, 5, "0@5"],
  },
]

for (const row of rows) {
  test(row.rule, () => {
    const [state, memberEpoch, assigned, pending = ""] = row.is
    const position: MemberPosition = {
      state,
      memberEpoch,
      previousMemberEpoch: memberEpoch - 1,
      assigned: owned(assigned),
      pendingRevocation: owned(pending),
    }
    const wanted = partitions(row.target[1])
    const target: Assignment = wanted.length === 0 ? new Map() : new Map([["t", wanted]])
    const taken = new Set(partitions(row.taken ?? ""))
    const next = reconcile({
      position,
      targetEpoch: row.target[0],
      target,
      reported: row.reported === null ? null : [{ topicId: "t", partitions: partitions(row.reported) }],
      isSubscribedTo: () => row.isUnsubscribed !== true,
      hasSubscriptionChanged: row.hasSubscriptionChanged === true,
      isTaken: (_, partition) => taken.has(partition),
    })
    if (row.becomes === "same") assert.equal(next, position)
    else {
      const [stateThen, epochThen, assignedThen, pendingThen = ""] = row.becomes
      assert.deepEqual(
        [next.state, next.memberEpoch, ownedText(next.assigned), ownedText(next.pendingRevocation)],
        [stateThen, epochThen, assignedThen, pendingThen],
      )
      assert.equal(next.previousMemberEpoch, epochThen === memberEpoch ? memberEpoch - 1 : memberEpoch)
    }
  })
}
