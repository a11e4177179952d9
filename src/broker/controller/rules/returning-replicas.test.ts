/**
 * Tests what a broker's directories report when it registers, and which replicas may lead then: an eligible leader has
 * every record that it acknowledged (KIP-966).
 */
import assert from "node:assert/strict"
import { test } from "node:test"
import type { RequestInputOf } from "../../../core/protocol/message.js"
import type { brokerRegistration } from "../../../core/protocol/messages/broker-registration.js"
import type { TopicSettings } from "./controller-view.js"
import { ClusterTest, directoryOf, idOf } from "./fixtures/cluster-test.js"

type Report = NonNullable<RequestInputOf<typeof brokerRegistration>["directories"]>[number]

const lives = [0, 1, 2, 3].map((number) => idOf("life", number))

/**
 * The report of a healthy directory from the `life`th process of its broker, when the controller confirmed the one
 * before.
 */
const report = (life: number, brokerEpoch: number, changes: Partial<Report> = {}): Report => ({
  directoryId: directoryOf(1),
  isRecorded: true,
  incarnationIds: lives.slice(Math.max(0, life - 1), life + 1),
  brokerEpoch,
  isSynced: 1,
  otherTopicIds: [],
  lost: [],
  lostMore: false,
  damaged: [],
  ...changes,
})

/** Broker 1, in its first recorded process, and broker 2 have replicas of `a`, whose records need both. */
function cluster(settings: Partial<TopicSettings> = {}, replicas = [1, 2]) {
  const t = new ClusterTest()
  t.start([2])
  t.start([1], { incarnationId: lives[0]!, directories: [report(0, -1)] })
  t.topic("a", [replicas], { minInsyncReplicas: 2, ...settings })
  return t
}

test("a directory that knows the broker's last process is healthy, and one that does not has returned to an earlier state", () => {
  for (const [incarnationIds, expected] of [
    [[lives[0]!, lives[1]!], "2@1 isr 2 elr 1"],
    // Processes that no controller confirmed are in between.
    [[lives[0]!, lives[2]!, lives[3]!, lives[1]!], "2@1 isr 2 elr 1"],
    [[idOf("life", 99), lives[1]!], "2@1 isr 2"],
    [[], "2@1 isr 2"],
  ] as const) {
    const t = cluster()
    t.register(1, { incarnationId: lives[1]!, directories: [report(1, -1, { incarnationIds })] })
    assert.equal(t.state("a"), expected)
  }
})

test("a disk that was restored from a copy of an earlier process is no eligible leader, and its followers keep their records", () => {
  const t = cluster()
  const copy = report(1, t.epochOf(1))
  t.register(1, { incarnationId: lives[1]!, directories: [copy] })
  t.unfence(1)
  t.alterIsr("a", [2, 1])
  t.fence(2)
  t.fence(1)
  assert.equal(t.state("a"), "-1@3 isr  elr 2,1 last 1")
  // The copy was made during the first process: it knows neither the second one nor its epoch.
  t.register(1, {
    incarnationId: lives[2]!,
    directories: [{ ...copy, incarnationIds: [lives[0]!, lives[2]!] }],
  })
  t.unfence(1)
  assert.equal(t.state("a"), "-1@3 isr  elr 2")
  t.unfence(2)
  assert.equal(t.state("a"), "2@4 isr 2")
})

test("a clean stop of an earlier process proves the same, also if no process was recorded", () => {
  const t = cluster()
  const previousBrokerEpoch = t.epochOf(1)
  t.register(1, { previousBrokerEpoch })
  t.register(1, { previousBrokerEpoch, directories: [report(1, -1, { incarnationIds: null })] })
  assert.equal(t.state("a"), "2@1 isr 2")
})

test("only the replicas in directories that are too old stop being eligible", () => {
  const t = new ClusterTest()
  const directories = [directoryOf(1), directoryOf(1, 1)]
  const both = (life: number, ids: readonly string[]) => [
    report(life, -1),
    report(life, -1, { directoryId: directories[1]!, incarnationIds: [...ids] }),
  ]
  t.start([2])
  t.start([1], { incarnationId: lives[0]!, logDirs: directories, directories: both(0, [lives[0]!]) })
  t.topic("a", [[1, 2]], { minInsyncReplicas: 2 })
  t.register(1, { incarnationId: lives[1]!, logDirs: directories, directories: both(1, [lives[1]!]) })
  assert.equal(t.state("a"), "2@1 isr 2 elr 1")
})

const silent: readonly { what: string; first?: readonly Report[]; second?: readonly Report[] }[] = [
  { what: "the broker is of an older version, which reports nothing", second: [] },
  {
    what: "its last life was of an older version",
    first: [],
    second: [report(1, -1, { incarnationIds: [lives[1]!] })],
  },
  {
    what: "the disk had no room to write the last life down",
    first: [report(0, -1, { isRecorded: false })],
    second: [report(1, -1, { incarnationIds: [lives[1]!] })],
  },
  { what: "what is written down is damaged", second: [report(1, -1, { incarnationIds: null })] },
  {
    what: "the metadata is older than the disk",
    second: [report(1, 1_000_000, { incarnationIds: [lives[2]!, lives[1]!] })],
  },
]
for (const { what, first = [report(0, -1)], second = [] } of silent)
  test(`a replica remains an eligible leader where ${what}`, () => {
    const t = new ClusterTest()
    t.start([2])
    t.start([1], { incarnationId: lives[0]!, directories: first })
    t.topic("a", [[1, 2]], { minInsyncReplicas: 2 })
    t.register(1, { incarnationId: lives[1]!, directories: second })
    assert.equal(t.state("a"), "2@1 isr 2 elr 1")
  })

test("after a crash a replica is an eligible leader only if both the controller's settings and the broker's report say that its records were synced", () => {
  const topicId = idOf("a", 0)
  for (const [survivesCrash, isSynced, otherTopicIds, expected] of [
    [true, 1, [], "2@1 isr 2 elr 1"],
    [true, 0, [], "2@1 isr 2"],
    [true, 1, [topicId], "2@1 isr 2"],
    [true, 0, [topicId], "2@1 isr 2 elr 1"],
    [true, -1, [], "2@1 isr 2 elr 1"],
    [false, 1, [], "2@1 isr 2"],
  ] as const) {
    const t = cluster({ survivesCrash })
    t.register(1, { incarnationId: lives[1]!, directories: [report(1, -1, { isSynced, otherTopicIds })] })
    assert.equal(t.state("a"), expected)
  }
  const t = cluster()
  const previousBrokerEpoch = t.epochOf(1)
  t.register(1, { previousBrokerEpoch, directories: [report(1, -1, { isSynced: 0 })] })
  assert.equal(t.state("a"), "2@1 isr 2 elr 1", "after a clean stop everything is synced")
})

test("a replica whose folder is gone leads nothing, also after a clean stop, and not as the last known leader", () => {
  for (const lost of [{ lost: [{ topic: "a", partitions: [0] }] }, { lostMore: true }])
    for (const replicas of [[1, 2], [1]]) {
      const t = cluster({}, replicas)
      const previousBrokerEpoch = t.epochOf(1)
      t.fence(2)
      t.fence(1)
      t.register(1, { previousBrokerEpoch, directories: [report(1, -1, lost)] })
      t.unfence(1)
      assert.match(t.state("a"), replicas.length === 1 ? /^-1@\d isr $/ : /^-1@\d isr {2}elr 2$/)
    }
})

test("a damaged replica is no eligible leader if others are, and remains one if it is the only one", () => {
  const damaged = [{ topic: "a", partitions: [0] }]
  for (const [replicas, expected] of [
    [[1, 2], "-1@1 isr  elr 2 last 1"],
    [[1], "-1@1 isr  elr 1 last 1"],
  ] as const) {
    const t = cluster({}, [...replicas])
    t.fence(2)
    t.fence(1)
    t.register(1, { incarnationId: lives[1]!, directories: [report(1, -1, { damaged })] })
    assert.equal(t.state("a"), expected)
  }
})

test("a last known leader whose folder is gone can no longer be elected as such", () => {
  const t = cluster({ survivesCrash: false }, [1])
  t.fence(1)
  const gone = report(1, -1, { lost: [{ topic: "a", partitions: [0] }] })
  t.register(1, { incarnationId: lives[1]!, directories: [report(1, -1)] })
  assert.equal(t.state("a"), "-1@1 isr  last 1")
  t.register(1, { incarnationId: lives[2]!, directories: [{ ...gone, incarnationIds: [lives[1]!, lives[2]!] }] })
  t.unfence(1)
  assert.equal(t.state("a"), "-1@1 isr ")
})
