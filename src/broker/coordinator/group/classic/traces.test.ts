import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../../../core/protocol/errors.js"
import { GroupTest } from "./fixtures/group-test.js"

const testdata = (name: string): string => `src/broker/coordinator/group/classic/testdata/${name}.txt`

test("trace: an eager rebalance", () => {
  const group = new GroupTest()
  const { trace } = group.harness
  trace.rule(
    "A consumer that joins without a member id is given one and has to join again with it. A client that retries its join therefore does not become two members.",
  )
  group.join("a")
  trace.rule(
    "The first member of an empty group waits for other members, because they usually start at about the same time.",
  )
  group.join("a")
  group.advance(2000)
  group.enter("b")
  trace.rule(
    "Another member has joined, so the group waits once more. Then the generation begins. Only the leader receives the list of members.",
  )
  group.advance(1000)
  group.advance(3000)
  trace.rule("All members sync. The leader sends the assignment. The members receive it only after the log holds it.")
  group.sync("b")
  group.harness.holdWrites()
  group.sync("a", { a: "orders-0", b: "orders-1" })
  group.harness.completeWrites()
  trace.rule("The group is stable. It accepts heartbeats and commits of this generation only.")
  group.heartbeat("a")
  group.commit("a")
  group.commit("b", { generation: 0 })
  trace.rule(
    "A third member joins. The other members learn this from their heartbeats. They give up their partitions before they rejoin, so until then they may still commit.",
  )
  group.enter("c")
  group.heartbeat("a")
  group.commit("a")
  group.join("a")
  group.heartbeat("b")
  trace.rule("When the last member has joined, the join phase ends at once. It does not wait for the timer.")
  group.join("b")
  trace.rule("From now on commits are refused, because the partitions may belong to another member.")
  group.commit("b")
  group.sync("c")
  group.sync("b")
  group.sync("a", { a: "orders-0", b: "orders-1", c: "orders-2" })
  trace.rule("A member leaves with a request, and the other members receive its partitions.")
  group.leave("b")
  group.join("a")
  group.heartbeat("c")
  group.join("c")
  group.sync("a", { a: "orders-0 orders-1", c: "orders-2" })
  group.sync("c")
  trace.rule(
    "The last members leave. The empty group is written to the log too, because the retention time of its offsets starts now.",
  )
  group.leave(["a", "c"])
  trace.compare(testdata("eager-rebalance"))
})

test("trace: a cooperative rebalance", () => {
  const group = new GroupTest()
  const { trace } = group.harness
  const owning = (owned: string) => ({ protocols: { "cooperative-sticky": `orders, owns ${owned}` } })
  trace.rule(
    "Cooperative consumers keep their partitions while they rejoin, and list them in their subscription. The coordinator does not read this list. It runs two ordinary rebalances.",
  )
  group.enter("a", owning("nothing"))
  group.advance(3000)
  group.advance(3000)
  group.sync("a", { a: "orders-0 orders-1" })
  trace.rule("A second member joins. The first member rejoins and continues to read its partitions.")
  group.enter("b", owning("nothing"))
  group.heartbeat("a")
  group.join("a", owning("orders-0 orders-1"))
  trace.rule("The leader does not assign orders-1 yet, because its owner has not given it up.")
  group.sync("b")
  group.sync("a", { a: "orders-0", b: "" })
  trace.rule(
    "The first member gives up orders-1 and rejoins. This starts a rebalance, because its subscription has changed and because it is the leader.",
  )
  group.join("a", owning("orders-0"))
  group.heartbeat("b")
  group.join("b")
  trace.rule("Now orders-1 has no owner and can be assigned.")
  group.sync("a", { a: "orders-0", b: "orders-1" })
  group.sync("b")
  trace.rule("A follower that joins again without a change does not start a rebalance.")
  group.join("b")
  group.sync("b")
  trace.compare(testdata("cooperative-rebalance"))
})

test("trace: a static member restarts", () => {
  const group = new GroupTest()
  const { trace } = group.harness
  trace.rule(
    "Static members are identified by their instance id. They need not join twice, because the instance id shows whether a join is a retry or comes from another member.",
  )
  group.join("a", { instanceId: "i-1" })
  group.join("b", { instanceId: "i-2" })
  group.advance(3000)
  group.advance(3000)
  group.sync("b")
  group.sync("a", { a: "orders-0", b: "orders-1" })
  trace.rule(
    "A static member does not leave the group when it closes. After its restart it gets a new member id and its old partitions, without a rebalance and in the same generation.",
  )
  group.restart("b")
  group.join("b")
  group.sync("b")
  group.heartbeat("a")
  trace.rule("If a process with the old member id is still running, all its requests are fenced.")
  const old = group.memberId("b")
  group.restart("b")
  group.join("b")
  group.heartbeat("b", { memberId: old })
  group.commit("b", { memberId: old, instanceId: "i-2" })
  trace.rule(
    "The leader restarts. The response names it as the leader and tells it to skip the assignment, because nothing has changed that needs a new one (KIP-814).",
  )
  group.restart("a")
  group.join("a")
  group.sync("a")
  trace.rule(
    "A leader with an older version does not know this field. The response names its former member id as the leader, so that it does not assign.",
  )
  group.restart("a")
  group.join("a", { version: 8 })
  group.sync("a")
  trace.rule("All this is in the log. After the coordinator moves, the members still have their ids.")
  group.harness.reload()
  group.heartbeat("a")
  group.heartbeat("b")
  trace.rule("A static member is removed when its session expires, or by an administrator who sends its instance id.")
  group.leaveAs([{ memberId: "", groupInstanceId: "i-2", reason: "scaled down" }])
  group.join("a")
  group.sync("a", { a: "orders-0 orders-1" })
  trace.compare(testdata("static-restart"))
})

test("trace: a member misses its deadline", () => {
  const group = GroupTest.stable(["a", "b", "c"])
  const { trace } = group.harness
  trace.rule(
    "A member sends no heartbeat during its session timeout. It is removed, and the other members receive its partitions.",
  )
  group.advance(40_000)
  group.heartbeat("a")
  group.heartbeat("b")
  group.advance(5000)
  group.join("a")
  group.join("b")
  group.syncAll(["a", "b"])
  trace.rule("The removed member is running again. It learns from its next request that it was removed.")
  group.heartbeat("c")
  group.commit("c")
  group.restart("c")
  group.enter("c")
  trace.rule(
    "A member sends heartbeats but does not rejoin. It delays the others at most for the rebalance timeout. Its session does not expire, so this timeout detects a consumer whose own processing hangs.",
  )
  group.join("a")
  group.advance(30_000)
  group.heartbeat("b")
  group.advance(30_000)
  group.syncAll(["a", "c"])
  trace.rule("A member that has joined also has the rebalance timeout to request its assignment.")
  group.restart("b")
  group.enter("b")
  group.join("a")
  group.join("c")
  group.sync("b")
  group.sync("a", { a: "1", b: "2", c: "3" })
  group.advance(30_000)
  for (const name of ["a", "b", "c"]) group.heartbeat(name)
  group.advance(30_000)
  trace.rule("An unused member id expires after the session timeout. A rebalance that waited for it continues.")
  group.join("d")
  group.join("a")
  group.join("b")
  group.advance(45_000)
  assert.equal(group.state, "CompletingRebalance")
  trace.compare(testdata("missed-deadline"))
})

test("trace: the leader fails before it syncs", () => {
  const group = new GroupTest()
  const { trace } = group.harness
  for (const name of ["a", "b", "c"]) group.enter(name)
  group.advance(3000)
  group.advance(3000)
  trace.rule(
    "The leader stops before it has sent an assignment. The other members wait for it. They need not send heartbeats while their sync requests wait.",
  )
  group.sync("b")
  group.sync("c")
  trace.rule(
    "The session of the leader expires. The waiting members have to join again, and another member becomes the leader.",
  )
  group.advance(45_000)
  group.join("b")
  group.join("c")
  group.sync("c")
  trace.rule(
    "The new leader sends its assignment, but the log loses it. No member has received it, and all members join again.",
  )
  group.harness.holdWrites()
  group.sync("b", { b: "orders-0", c: "orders-1" })
  group.harness.failWrites(Errors.NOT_COORDINATOR)
  trace.rule("The log has no generation yet, so the new coordinator knows no members.")
  group.heartbeat("b")
  group.restart("b")
  group.enter("b")
  group.advance(3000)
  group.sync("b", { b: "orders-0 orders-1" })
  trace.compare(testdata("leader-fails"))
})
