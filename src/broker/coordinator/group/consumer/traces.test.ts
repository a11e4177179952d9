import { test } from "node:test"
import { ConsumerTest } from "./fixtures/consumer-test.js"
import { initialDelayMs, MigrationTest } from "./fixtures/migration-test.js"

const testdata = "src/broker/coordinator/group/consumer/testdata"
const atOnce = { settings: { consumerAssignmentIntervalMs: () => 0 } }

test("trace: a second member joins", () => {
  const group = new ConsumerTest({ t: 4 }, atOnce)
  const { trace } = group.harness
  trace.rule("The first member of a group receives all partitions in the response to its first heartbeat.")
  group.join("a")
  trace.rule(
    "A heartbeat reports the member's partitions only if they have changed. If nothing has changed, nothing is written.",
  )
  group.beat("a")
  group.beat("a")
  trace.rule(
    "A second member raises the group epoch, and the coordinator computes a new target for all members. Partitions of other members are not free yet, so the new member has the epoch of the target and waits.",
  )
  group.join("b")
  trace.rule(
    "The first member learns which partitions it has to give up. It stays in the old epoch until it confirms this. Until then no other member receives these partitions.",
  )
  group.beat("a")
  group.beat("b")
  group.beat("a")
  trace.rule("The waiting member receives the free partitions in the response to its next heartbeat.")
  group.beat("b")
  group.beat("b")
  trace.compare(`${testdata}/second-member.txt`)
})

test("trace: members leave", () => {
  const group = new ConsumerTest({ t: 2 }, atOnce)
  const { trace } = group.harness
  group.join("a")
  group.join("b")
  group.settle()
  trace.rule("A member leaves with a heartbeat, and the other members receive its partitions.")
  group.leave("b")
  group.advance(0)
  group.beat("a")
  group.beat("a")
  trace.rule(
    "A member that sends no heartbeat during its session timeout is removed. After the last member the group is empty.",
  )
  group.advance(45_000)
  trace.rule("When the member returns, it is unknown and has to join again.")
  group.beat("a")
  group.join("a")
  trace.compare(`${testdata}/leaving.txt`)
})

test("trace: a member does not give up a partition", () => {
  const group = new ConsumerTest({ t: 2 }, atOnce)
  const { trace } = group.harness
  group.join("a", { rebalanceTimeoutMs: 10_000 })
  group.join("b")
  trace.rule("The member has to give up a partition within its rebalance timeout.")
  group.lag("a")
  group.advance(5000)
  group.lag("a")
  trace.rule("After this time it is removed and its partitions are free. It may no longer use any of them.")
  group.advance(5000)
  group.beat("b")
  group.lag("a")
  trace.compare(`${testdata}/revocation-timeout.txt`)
})

test("trace: a static member restarts", () => {
  const group = new ConsumerTest({ t: 2 }, atOnce)
  const { trace } = group.harness
  group.join("s", { instanceId: "i" })
  group.join("a")
  group.settle()
  trace.rule(
    "A static member that leaves temporarily keeps its partitions for its session timeout. The epoch does not change.",
  )
  group.leaveForAWhile("s")
  group.beat("a")
  trace.rule("The same instance joins with another member id and gets the place.")
  group.join("s2", { instanceId: "i" })
  trace.rule("While this member is active, another one with the same instance id is refused.")
  group.join("s3", { instanceId: "i" })
  trace.compare(`${testdata}/static-member.txt`)
})

test("trace: many members join within the assignment interval", () => {
  const group = new ConsumerTest({ t: 4 })
  const { trace } = group.harness
  group.join("a")
  trace.rule(
    "Within the assignment interval no other target is computed. New members get the epoch of the last target, and no partitions.",
  )
  group.advance(200)
  group.join("b")
  group.advance(200)
  group.join("c")
  trace.rule("After the interval, one new target includes all members.")
  group.advance(600)
  group.beat("a")
  group.beat("a")
  group.beat("b")
  group.beat("c")
  trace.compare(`${testdata}/assignment-interval.txt`)
})

test("trace: a subscription by expression", () => {
  const group = new ConsumerTest({ orders: 1, payments: 1 }, atOnce)
  const { trace } = group.harness
  trace.rule("The coordinator resolves the expression and writes the matching topics to the log.")
  group.join("a", { regex: "orders.*" })
  trace.rule("A new matching topic raises the epoch. The expression is resolved again at most every ten seconds.")
  group.setTopics({ orders: 1, "orders-eu": 1, payments: 1 })
  group.advance(10_000)
  group.beat("a")
  trace.rule("When no member subscribes to the expression any more, it is removed.")
  group.leave("a")
  trace.compare(`${testdata}/expression.txt`)
})

test("trace: from the classic protocol to the new one and back", () => {
  const group = MigrationTest.classicGroup({ a: ["t-0", "t-1"], b: ["t-2", "t-3"] }, { t: 4 })
  const { trace } = group.harness
  trace.rule(
    "A member of the consumer protocol joins a classic group. The group is converted with all its members, and they keep their partitions. The new member has the new epoch and waits.",
  )
  group.join("c")
  trace.rule(
    "A classic member learns from its heartbeat that there is a new assignment, and joins again. The new epoch is its generation.",
  )
  group.classicTurn("a")
  trace.rule(
    "If a classic member has to give up a partition, its assignment no longer contains it. The member stays in its generation and has to join again.",
  )
  group.classicTurn("b")
  group.classicTurn("b")
  group.beat("c")
  group.beat("c")
  trace.rule(
    "When the last member of the consumer protocol leaves, the group is converted back to a classic group and rebalances by the classic rules.",
  )
  group.leave("c")
  group.classicTurn("a")
  group.classicTurn("b")
  group.advance(initialDelayMs)
  trace.compare(`${testdata}/migration.txt`)
})
