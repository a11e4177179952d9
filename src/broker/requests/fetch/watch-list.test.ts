import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../../core/base/ids.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import type { Partition } from "../../replication/partition.js"
import { AdvanceListeners } from "../../replication/advance-listeners.js"
import { type Check, type WatchedPartition, WatchList } from "./watch-list.js"

/** Each partition is its index, or its index and the fetch offset. */
function requestOf(...named: (number | [number, number])[]) {
  const partitions = named.map((each) => {
    const [partition, fetchOffset] = typeof each === "number" ? [each, 0] : each
    return { partition, fetchOffset, partitionMaxBytes: 1000 }
  })
  return fetch.request.create({ topics: [{ topic: "t", topicId: zeroUuid, partitions }] })
}

function reader(kind: "consumer" | "follower") {
  const list = new WatchList(kind === "follower" ? "written" : "read_uncommitted", false)
  const log = { logEndOffset: 0, writtenOffset: 0, highWatermark: 0, lastStableOffset: 0 }
  const replicas = [0, 1, 2].map(() => {
    const readers = new AdvanceListeners({ log })
    const [addAdvanceListener, removeAdvanceListener] = [readers.add.bind(readers), readers.remove.bind(readers)]
    return { readers, isStopped: false, addAdvanceListener, removeAdvanceListener }
  })
  const located: number[] = []
  const locate = ({ asked }: WatchedPartition) => {
    located.push(asked.partition)
    return replicas[asked.partition] as unknown as Partition
  }
  /** Returns the checks, and the partitions that had to be read. The reader has all records of each. */
  const take = (request = list.requests, highWatermark = 0) => {
    const checks = list.takeChecks(request, { locate })
    const unread = checks.filter(({ isRead }) => !isRead)
    for (const check of unread) {
      const offsets = { highWatermark, lastStableOffset: 0, logStartOffset: 0, readableOffset: 0 }
      check.read = { errorCode: 0, ...offsets, records: undefined }
      check.watched.noteIdle(check)
    }
    return { checks, read: indexes(unread) }
  }
  return { list, replicas, located, take }
}

const indexes = (checks: readonly Check[]) => checks.map(({ asked }) => asked.partition)

test("a repeated request reads only the partitions that have changed or have another position", () => {
  const { list, replicas, located, take } = reader("consumer")
  list.replace(requestOf(0, 1, 2).topics)
  assert.deepEqual(take().read, [0, 1, 2])
  replicas[2]!.readers.committed()
  list.replace(requestOf(2, 0, [1, 5]).topics)
  const { checks, read } = take()
  assert.deepEqual(
    [indexes(checks), read, located],
    [
      [2, 0, 1],
      [2, 1],
      [0, 1, 2],
    ],
  )
})

test("each request of a follower without a session reports its position again", () => {
  const { list, take } = reader("follower")
  for (let count = 0; count < 2; count++) {
    list.replace(requestOf(0).topics)
    const { checks, read } = take()
    assert.deepEqual([read, checks[0]!.isNamed], [[0], true])
  }
})

test("a partition that a request leaves out is not watched, and of a repeated one the last entry counts", () => {
  const { list, replicas, take } = reader("consumer")
  list.replace(requestOf(0, 1).topics)
  take()
  list.replace(requestOf([1, 3], 2, [1, 4]).topics)
  const positions = take().checks.map(({ asked }) => [asked.partition, asked.fetchOffset])
  assert.deepEqual(positions, [
    [1, 4],
    [2, 0],
  ])
  assert.deepEqual(
    replicas.map(({ readers }) => readers.hasConsumers),
    [false, true, true],
  )
  list.end()
  assert.ok(!replicas.some(({ readers }) => readers.hasConsumers))
})

test("a partition is looked up again after it has stopped, and all are after a change of the ACLs or the sender", () => {
  const { list, replicas, located, take } = reader("consumer")
  const [acls, sender] = [{}, {}]
  const lookedUp = (...access: [object, object]) => {
    list.replace(requestOf(0, 1).topics)
    list.followAccess(...access)
    take()
    return located.splice(0)
  }
  assert.deepEqual([lookedUp(acls, sender), lookedUp(acls, sender)], [[0, 1], []])
  assert.deepEqual(
    [lookedUp(acls, {}), lookedUp(acls, sender), lookedUp({}, sender)],
    [
      [0, 1],
      [0, 1],
      [0, 1],
    ],
  )
  lookedUp(acls, sender)
  replicas[1]!.isStopped = true
  replicas[1]!.readers.changed()
  assert.deepEqual(lookedUp(acls, sender), [1])
})

test("a partition that is added while a request waits is returned by the request that adds it", () => {
  const { list, take } = reader("follower")
  list.replace(requestOf(0).topics)
  list.beginSession(take().checks)
  list.update(requestOf())
  const waiting = list.requests
  list.update(requestOf(1))
  const early = take(waiting).checks
  assert.deepEqual([indexes(early), list.concludeChanges(early)], [[0], []])
  const { checks } = take(list.requests, 5)
  assert.deepEqual(indexes(list.concludeChanges(checks)), [1])
  list.touch(checks[0]!.watched)
  assert.deepEqual(list.concludeChanges(take(list.requests, 5).checks), [])
})

test("a list that is not used again does not keep a deleted partition", () => {
  const { list, replicas, take } = reader("consumer")
  list.replace(requestOf(0).topics)
  const { watched } = take().checks[0]!
  replicas[0]!.isStopped = true
  replicas[0]!.readers.changed()
  replicas[0]!.isStopped = false
  assert.deepEqual([watched.partition, watched.idleCheck, watched.isTouched], [undefined, undefined, true])
})
