import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../sim/random.js"
import { assignTasks, type MemberTasks, type TaskAssignorInput, type Tasks } from "./streams-sticky.js"

type Result = ReadonlyMap<string, MemberTasks>

const names = (tasks: Tasks | undefined): string[] =>
  [...(tasks ?? [])].flatMap(([id, partitions]) => partitions.map((partition) => `${id}_${partition}`))

/** The process of a member is the part of its id before the dash. */
const assign = (ids: readonly string[], tasks: TaskAssignorInput["tasks"], standbyReplicas: number, last?: Result) =>
  assignTasks({
    members: ids.map((id) => ({
      id,
      processId: id.split("-")[0]!,
      ...(last?.get(id) ?? { active: new Map(), standby: new Map() }),
    })),
    tasks,
    standbyReplicas,
  })

const stateful = (count: number, subtopology = "0") => ({ subtopology, count, isStateful: true })

test("while members come and go, tasks are balanced, copies are in different processes, and few tasks move", () => {
  for (let seed = 0; seed < 200; seed++) {
    const random = new SeededRandom(`tasks ${seed}`)
    const tasks = [stateful(random.between(1, 12)), { ...stateful(random.between(1, 12), "1"), isStateful: false }]
    const total = tasks[0]!.count + tasks[1]!.count
    const replicas = random.between(0, 2)
    const all = ["a-1", "a-2", "a-3", "b-1", "b-2", "c-1", "d-1"]
    let last: Result = new Map()
    for (let round = 0; round < 6; round++) {
      const ids = all.filter(() => random.chance(0.6))
      if (ids.length === 0) continue
      const result = assign(ids, tasks, replicas, last)
      assert.deepEqual(assign([...ids].reverse(), [...tasks].reverse(), replicas, last), result)
      const active = ids.map((id) => names(result.get(id)!.active))
      assert.deepEqual([active.flat().length, new Set(active.flat()).size], [total, total])
      const share = Math.floor(total / ids.length)
      assert.ok(active.every(({ length }) => length === share || length === share + 1))

      const standby = ids.map((id) => names(result.get(id)!.standby))
      const places = ids.flatMap((id, at) => [...active[at]!, ...standby[at]!].map((task) => `${id[0]} ${task}`))
      assert.equal(new Set(places).size, places.length, `seed ${seed}`)
      const copies = Math.min(replicas, new Set(ids.map((id) => id[0])).size - 1)
      assert.equal(standby.flat().length, tasks[0]!.count * copies)
      assert.ok(standby.flat().every((task) => task.startsWith("0_")))

      const before = ids.map((id) => names(last.get(id)?.active))
      const kept = active.flatMap((own, at) => own.filter((task) => before[at]!.includes(task))).length
      const larger = Math.min(total % ids.length, before.filter(({ length }) => length > share).length)
      assert.equal(kept, larger + before.reduce((sum, { length }) => sum + Math.min(length, share), 0), `seed ${seed}`)
      last = result
    }
  }
})

test("the tasks of a member that has left go to the members with their standby copies", () => {
  const first = assign(["a", "b", "c"], [stateful(6)], 1)
  const second = assign(["a", "b"], [stateful(6)], 1, first)
  for (const id of ["a", "b"]) {
    const had = [...names(first.get(id)!.active), ...names(first.get(id)!.standby)]
    assert.deepEqual(
      names(second.get(id)!.active).filter((task) => !had.includes(task)),
      [],
    )
  }
})

test("a new member gets tasks of every subtopology", () => {
  const tasks = [stateful(4), stateful(4, "1")]
  const result = assign(["a", "b"], tasks, 0, assign(["a"], tasks, 0))
  assert.deepEqual(names(result.get("b")!.active), ["0_2", "0_3", "1_2", "1_3"])
})

test("10,000 tasks of 2,000 members stay where they are if nothing changes", () => {
  const ids = Array.from({ length: 2000 }, (_, index) => `p${index >> 2}-${index}`)
  const tasks = [stateful(5000), stateful(5000, "1")]
  const first = assign(ids, tasks, 2)
  assert.deepEqual(assign(ids, tasks, 2, first), first)
})
